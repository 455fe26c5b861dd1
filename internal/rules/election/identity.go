package election

import (
	"errors"
	"strconv"
	"strings"
)

// KnownVariable is the environment variable by which an application asks for known lines, and tells a
// new steward the latest one. Before there is one, its value is NothingKnown.
const KnownVariable, NothingKnown = "VECHE_KNOWN", "nothing"

// Known is what a steward knows of its cluster. The zero value accepts the first one that answers.
type Known struct {
	Cluster  uint64 // the id in the headers of etcd's API
	Revision int64  // the highest that was seen
}

// String returns the word of a known line.
func (k Known) String() string {
	id := strconv.FormatUint(k.Cluster, 16)
	return strings.Repeat("0", 16-len(id)) + id + "@" + strconv.FormatInt(k.Revision, 10)
}

// ParseKnown reads the result of String, or the id of a cluster alone. Veche's ids have 32 digits,
// of which etcd's API shows the first 16.
func ParseKnown(word string) (k Known, err error) {
	id, revision, dated := strings.Cut(word, "@")
	if len(id) == 32 {
		_, err = strconv.ParseUint(id[16:], 16, 64)
		id = id[:16]
	}
	if err == nil {
		k.Cluster, err = strconv.ParseUint(id, 16, 64)
	}
	if err == nil && dated {
		k.Revision, err = strconv.ParseInt(revision, 10, 64)
	}
	if err != nil || len(id) <= 8 || k.Cluster == 0 || k.Revision < 0 {
		return Known{}, errors.New("it is not the id of a cluster, which has 16 or 32 hexadecimal digits")
	}
	return k, nil
}

// related reports whether one of two clusters was restored or recovered from the other, or both
// from a third. Such a cluster inherits the lower half of the id; see successor.Inherit.
func related(a, b uint64) bool { return uint32(a) == uint32(b) }

// Header is the origin of an answer.
type Header struct {
	Endpoint int
	Cluster  uint64 // 0 if it is not founded yet
	Revision int64
	// Least is the revision that was known when a linearizable request was sent. It is 0 for other
	// answers, which may come from a member that lags.
	Least int64
}

// Verdict is what becomes of an answer.
type Verdict uint8

// The verdicts. Only the first two let an answer count.
const (
	Accepted Verdict = iota
	Followed         // a restored cluster has taken the place of the known one
	Foreign          // another cluster, which would elect a second master
	Behind           // its revision is lower than a known one, so its tokens would fall
	Rival            // a restored cluster, while the known one may still run
)

// Identity ties a steward to one cluster, and to those that are restored from it.
type Identity struct {
	Known
	Endpoints int
	// Wait is how long the known cluster must stay silent beside a restored one, unless that one
	// answers at all endpoints.
	Wait Time
	// Listed means that the endpoints are voters that follow a list. They found a cluster only in the place of a dead
	// one, so any cluster of theirs counts as a restored one.
	Listed bool

	rival      uint64       // the restored cluster that has answered last
	rivalAt    map[int]bool // its endpoints, since any other related cluster has answered
	rivalSince Time
}

// Check decides whether an answer counts.
func (id *Identity) Check(now Time, h Header) Verdict {
	verdict := Accepted
	switch {
	case id.Cluster == 0:
	case h.Cluster == id.Cluster:
		if h.Revision < h.Least {
			return Behind
		}
	case !related(h.Cluster, id.Cluster) && (!id.Listed || h.Cluster == 0):
		return Foreign
	case h.Revision < id.Revision:
		return Behind
	case !id.replaced(now, h):
		return Rival
	default:
		verdict = Followed
	}
	id.Cluster, id.Revision, id.rivalAt = h.Cluster, max(id.Revision, h.Revision), nil
	return verdict
}

// replaced records an answer of a restored cluster, and reports whether the known one is taken for gone.
func (id *Identity) replaced(now Time, h Header) bool {
	if id.rivalAt == nil || id.rival != h.Cluster { // of two that answer, neither is followed
		id.rival, id.rivalAt, id.rivalSince = h.Cluster, map[int]bool{}, now
	}
	id.rivalAt[h.Endpoint] = true
	return len(id.rivalAt) == id.Endpoints || now-id.rivalSince >= id.Wait
}
