package api

import "time"

// MastersQuery adds the masters to the status, once a majority has confirmed them. Earlier releases ignore it.
const MastersQuery = "masters"

// MastersReport has the present masters of the elections that the caller may read.
type MastersReport struct {
	Count int            `json:"count"`
	First []MasterReport `json:"first"` // a few, in the order of the elections' names
}

// MasterReport is the master of an election. Both names are made printable and cut.
type MasterReport struct {
	Election string    `json:"election"`
	Master   string    `json:"master"`
	Token    int64     `json:"token"`
	Since    time.Time `json:"since,omitzero"` // zero if it is not known
}

// MasterChange is the beginning of a term, the end of one, or both. Its texts are made printable and cut.
type MasterChange struct {
	AtMS     int64  `json:"at_ms"` // Unix time
	Election string `json:"election"`

	// The term that began. Token is 0 if none did.
	To    string `json:"to"`
	Token int64  `json:"token,omitempty,string"`

	// The term that ended. Reason is empty if none is known.
	From      string `json:"from"`
	Reason    string `json:"reason,omitempty"`
	Detail    string `json:"detail,omitempty"` // in English
	Unplanned bool   `json:"unplanned,omitempty"`
	TTLMS     int64  `json:"ttl_ms,omitempty"` // of the lease of From
	Before    bool   `json:"before,omitempty"` // AtMS is only the latest time at which it may have ended
}
