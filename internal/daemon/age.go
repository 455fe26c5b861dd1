package daemon

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"sync/atomic"
	"time"

	"veche/host"
	"veche/internal/consensus/progress"
	"veche/internal/daemon/datadir"
	"veche/internal/rules/founding/successor"
	"veche/raft"
)

// ageStepMin is the least growth of an age that is worth a write to its file.
const ageStepMin = time.Second / 4

// clusterAge measures for how long a restored or recovered cluster has certainly served, since stewards
// wait until it is older than their TTL. It adds up the runs of this member, and so needs no date.
type clusterAge struct {
	path    string
	earlier time.Duration             // from the file
	since   atomic.Pointer[time.Time] // nil until this run has seen a leader of such a cluster
	saveAt  atomic.Int64              // the age from which the next command saves it
	due     chan struct{}
}

// ageFormat returns the format of the file for a cluster.
func ageFormat(id raft.ClusterID) string {
	return fmt.Sprintf("cluster %x has served for %%d ms\n", id[:])
}

// loadAge returns the age that earlier runs have saved. A file that is missing, torn or of another cluster
// only makes stewards wait once more.
func loadAge(dir string, id raft.ClusterID) *clusterAge {
	a := &clusterAge{path: filepath.Join(dir, datadir.AgeName), due: make(chan struct{}, 1)}
	var millis int64
	if text, err := os.ReadFile(a.path); err == nil {
		_, _ = fmt.Sscanf(string(text), ageFormat(id), &millis)
	}
	a.earlier = max(time.Duration(millis)*time.Millisecond, 0)
	return a
}

// AgeIn reports whether the cluster that has reached a term was restored or recovered, and returns its age if so.
func (n *Node) AgeIn(term raft.Term) (age time.Duration, isSuccessor bool) {
	return n.age.read(), successor.IsSuccessor(term)
}

func (a *clusterAge) read() time.Duration {
	if since := a.since.Load(); since != nil {
		return a.earlier + time.Since(*since)
	}
	return a.earlier
}

// noteCommand has the age saved if it has grown enough. Only commands do that, since an idle member writes nothing.
func (a *clusterAge) noteCommand() {
	if a.read() > time.Duration(a.saveAt.Load()) {
		select {
		case a.due <- struct{}{}:
		default:
		}
	}
}

// keep measures the age until ctx ends, and carries it from run to run in a file.
func (a *clusterAge) keep(ctx context.Context, h *host.Host) {
	for changed := h.Changed(); h.Status().Leader == 0; changed = h.Changed() {
		select {
		case <-changed:
		case <-ctx.Done():
			return
		}
	}
	s := h.Status()
	if !successor.IsSuccessor(s.Term) {
		return
	}
	a.since.Store(new(time.Now()))
	for ended := false; !ended; {
		select {
		case <-a.due:
		case <-ctx.Done():
			ended = true
		}
		if h.Status().Verdict.Own.Cause == progress.Deleted {
			continue
		}
		age := a.read()
		a.saveAt.Store(int64(age + max(age/8, ageStepMin)))
		_ = os.WriteFile(a.path, fmt.Appendf(nil, ageFormat(s.Cluster), age.Milliseconds()), 0o600) // see loadAge
	}
}
