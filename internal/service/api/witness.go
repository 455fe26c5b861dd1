package api

// A WitnessReport says whether a member's cluster holds its witness.
type WitnessReport struct {
	Name    string `json:"name"`   // as in --witness
	Holder  string `json:"holder"` // the candidate that renews it, or has done so last
	Held    bool   `json:"held"`   // that is this one
	Cover   int64  `json:"cover_ms"`
	Timeout int64  `json:"timeout_ms"`
	// Founds is the time until this candidate founds a new cluster, unless the witness is renewed. It may be 0.
	Founds int64 `json:"founds_in_ms,omitempty"`
	// Failure is why this candidate's latest request to the witness has failed.
	Failure string `json:"failure,omitempty"`
}
