package zkfile

import (
	"hash/crc32"
	"strings"

	"veche/internal/state/zkwire"
	"veche/internal/state/znode"
)

// A digest is ZooKeeper's sum over a tree as of a zxid. That is 0 if there is none.
type digest struct{ zxid, sum int64 }

// digestVersion is the only way to compute a digest that ZooKeeper has released.
const digestVersion = 2

// A Verdict is the result of comparing a tree with ZooKeeper's digests.
type Verdict int

// The verdicts.
const (
	NoDigest Verdict = iota
	SameDigest
	EarlierDigest // the tree had it before its last changes
	OtherDigest
)

// An audit compares a tree with the digests in the files.
//
// A leader predicts the digest of a transaction before it applies that, and can be wrong until it is idle again. So a mismatch
// counts only if no transaction of the same epoch has matched. Within an epoch, the zxids show that nothing is missing.
type audit struct {
	sum       int64  // of the tree
	snapshot  digest // of the snapshot, as of its end
	confirmed digest // the last that has matched
	logged    bool   // that was one of a transaction
	differs   bool

	scratch zkwire.Writer
}

// count adds a node to the sum, or with the sign -1 takes it out. The sum covers no ACL, and no node below /zookeeper.
func (a *audit) count(r *znode.Record, sign int64) {
	if strings.HasPrefix(r.Path, ownPath+"/") {
		return
	}
	w := &a.scratch
	w.Bytes = append(append(w.Bytes[:0], r.Path...), r.Data...)
	for _, v := range [...]int64{r.Czxid, r.Mzxid, r.Pzxid, r.Ctime, r.Mtime} {
		w.Long(v)
	}
	for _, v := range [...]int32{r.Version, r.Creates, r.Aversion} {
		w.Int(v)
	}
	w.Long(ownerOf(r))
	a.sum += sign * int64(crc32.ChecksumIEEE(w.Bytes))
}

// reach is told that the tree has come to a zxid, and the digest of that transaction.
func (a *audit) reach(zxid int64, logged digest) {
	if zxid == a.snapshot.zxid {
		a.compare(a.snapshot, false)
	}
	if zxid >= a.snapshot.zxid { // until then the tree is from no single moment
		a.compare(logged, true)
	}
}

func (a *audit) compare(d digest, logged bool) {
	switch {
	case d.zxid == 0:
	case d.sum == a.sum:
		a.confirmed, a.logged, a.differs = d, logged, false
	case !a.logged || epochOf(d.zxid) != epochOf(a.confirmed.zxid):
		a.differs = true
	}
}

func (a *audit) verdict() Verdict {
	switch {
	case a.differs:
		return OtherDigest
	case a.confirmed.zxid == 0:
		return NoDigest
	case a.confirmed.sum == a.sum:
		return SameDigest
	}
	return EarlierDigest
}
