package zkapi

import (
	"sync/atomic"
	"time"

	"github.com/prometheus/procfs"

	"veche/internal/service"
	"veche/internal/service/api"
	"veche/internal/service/listen"
	"veche/raft"
)

// traffic counts the requests of all connections.
type traffic struct {
	received, sent atomic.Int64 // requests; replies and events
	settled        atomic.Int64 // requests that were answered, or whose connection has ended
	forgotten      atomic.Int64 // received before the latest reset
	syncs          atomic.Int64 // that wait for the leader

	answered, micros  atomic.Int64 // the requests, and the sum of their latencies
	shortest, longest atomic.Int64 // in microseconds; 0 before the first
}

// answer counts the replies to requests that have arrived together.
func (t *traffic) answer(requests int, latency time.Duration) {
	n, micros := int64(requests), max(latency.Microseconds(), 1)
	t.sent.Add(n)
	t.settled.Add(n)
	t.answered.Add(n)
	t.micros.Add(n * micros)
	for old := t.shortest.Load(); (old == 0 || micros < old) && !t.shortest.CompareAndSwap(old, micros); {
		old = t.shortest.Load()
	}
	for old := t.longest.Load(); micros > old && !t.longest.CompareAndSwap(old, micros); {
		old = t.longest.Load()
	}
}

// latencies returns milliseconds. As in ZooKeeper, only the mean has a fraction.
func (t *traffic) latencies() (least int64, mean float64, most int64) {
	return t.shortest.Load() / 1000, float64(t.micros.Load()/max(t.answered.Load(), 1)) / 1000, t.longest.Load() / 1000
}

func (t *traffic) outstanding() int64 {
	settled := t.settled.Load() // first, so that the difference is not negative
	return t.received.Load() - settled
}

// requests returns how many were received since the latest reset.
func (t *traffic) requests() int64 {
	forgotten := t.forgotten.Load() // first, as above
	return t.received.Load() - forgotten
}

func (t *traffic) reset() {
	t.forgotten.Store(t.received.Load())
	for _, n := range []*atomic.Int64{&t.sent, &t.micros, &t.answered, &t.shortest, &t.longest} {
		n.Store(0)
	}
}

// figures is a list of them.
type figures []api.Figure

func (all *figures) add(name string, value int64, help string) {
	*all = append(*all, api.Figure{Name: name, Value: float64(value), Help: help})
}

func (all *figures) count(name string, value int64, help string) {
	*all = append(*all, api.Figure{Name: name, Value: float64(value), Help: help, Counter: true})
}

// Figures returns the numbers that ZooKeeper has both in mntr and as metrics, under its names. It does not wait for the state machine.
func (f *Front) Figures() []api.Figure {
	st, tree := f.cfg.Service.State(), f.cfg.Service.Tree()
	connections, watches := f.Counts()
	least, mean, most := f.traffic.latencies()
	all := figures{{Name: "avg_latency", Value: mean, Help: "Mean milliseconds from the arrival of a ZooKeeper request until its reply is ready, since the start."}}
	all.add("max_latency", most, "The longest of the times in avg_latency, in whole milliseconds.")
	all.add("min_latency", least, "The shortest of the times in avg_latency, in whole milliseconds.")
	all.count("packets_received", f.traffic.requests(), "Requests of ZooKeeper's clients, with their pings.")
	all.count("packets_sent", f.traffic.sent.Load(), "Replies and events for ZooKeeper's clients.")
	all.add("num_alive_connections", int64(connections), "Connections of this member that hold a ZooKeeper session.")
	all.add("outstanding_requests", f.traffic.outstanding(), "ZooKeeper requests that were read, and have no reply yet.")
	all.add("pending_syncs", f.traffic.syncs.Load(), "Requests sync of this member's ZooKeeper clients that wait for the leader.")
	all.add("znode_count", int64(tree.Nodes), "Nodes of ZooKeeper's tree.")
	all.add("watch_count", int64(watches), "Paths that this member's ZooKeeper connections watch.")
	all.add("ephemerals_count", int64(tree.Ephemerals), "Ephemeral nodes of ZooKeeper's tree.")
	all.add("approximate_data_size", tree.DataSize, "Bytes in the paths and data of ZooKeeper's tree.")
	all.add("global_sessions", int64(tree.Sessions), "Sessions of ZooKeeper's clients in the whole cluster.")
	all.add("uptime", time.Since(f.started).Milliseconds(), "Milliseconds since this member has opened the port for ZooKeeper's clients.")
	all.add("quorum_size", int64(len(st.Config.Voters)), "Members that vote.")
	if self, err := procfs.Self(); err == nil { // only Linux has it
		if open, err := self.FileDescriptorsLen(); err == nil {
			all.add("open_file_descriptor_count", int64(open), "Open files of the process, on Linux.")
			all.add("max_file_descriptor_count", int64(listen.OpenFilesMax()), "Limit of open_file_descriptor_count.")
		}
	}
	if st.Role == raft.Leader {
		all.addPeers(&st)
	}
	return all
}

func (all *figures) addPeers(st *service.State) {
	var heard, voters, learners int64
	for _, p := range st.Peers {
		if p.LastContact == 0 || st.Now-p.LastContact > raft.Time(max(st.ElectionMax, peerSilenceMax)) || p.Removed {
			continue
		}
		switch heard++; {
		case p.Probing || p.Snapshot != 0 || p.Uncounted:
		case p.Learner:
			learners++
		default:
			voters++
		}
	}
	all.add("learners", heard, "Other members that the leader has heard recently, whether they vote or not.")
	all.add("followers", heard, "The same as learners, under its name before ZooKeeper 3.6.")
	all.add("synced_followers", voters, "Voters among the learners that take the leader's entries, and need no snapshot or repair.")
	all.add("synced_observers", learners, "The same as synced_followers, for members that do not vote.")
}
