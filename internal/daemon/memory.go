package daemon

import (
	"cmp"
	"context"
	"log/slog"
	"os"

	"github.com/prometheus/client_golang/prometheus"

	"veche/host"
	"veche/internal/consensus/capacity"
	"veche/internal/consensus/reserve"
	"veche/internal/daemon/cli"
	"veche/internal/daemon/datadir"
	"veche/internal/daemon/server"
	"veche/internal/service"
	"veche/internal/service/memory"
	"veche/raft"
)

// limitMemory finds the memory of the process, and lowers the settings that need more. The
// leader does that for the quota, since all members count.
func (c *Setup) limitMemory(log *slog.Logger) memory.Limit {
	limit := memory.Shared(c.Platform.Memory)
	if c.Platform.Memory == 0 {
		limit = memory.Enforce()
	}
	shares := capacity.Divide(limit.Bytes)
	if asked := c.MaxLogBytes; c.limitLog(shares.Log) && c.Given["max-log-bytes"] {
		log.Warn("--max-log-bytes is more than the memory allows", "asked", int64(asked), "allowed", int64(c.MaxLogBytes))
	}
	if most := cli.ByteSize(shares.Quota / 2); c.ValuesInMemory > most {
		log.Warn("--values-in-memory is more than the memory allows", "asked", int64(c.ValuesInMemory), "allowed", int64(most))
		c.ValuesInMemory = most
	}
	log.Info("memory budget", "bytes", limit.Bytes, "origin", limit.Origin,
		"store", shares.Quota, "values", cmp.Or(int64(c.ValuesInMemory), shares.Values), "log", int64(c.MaxLogBytes), "clients", shares.Clients)
	return limit
}

// followMemory keeps to the memory of the process when that changes, until ctx ends. The store's capacity
// and the limits of clients follow it. The limits of the log and of large values in memory stay.
func followMemory(ctx context.Context, limit memory.Limit, embedded bool, log *slog.Logger) {
	every := followEvery
	if embedded {
		every = followEmbeddedEvery
	}
	limit.Follow(ctx, every, func(now memory.Limit) {
		shares := capacity.Divide(now.Bytes)
		log.Info("the limit of memory has changed", "bytes", now.Bytes, "origin", now.Origin, "store", shares.Quota, "clients", shares.Clients)
	})
}

// limitLog lowers the limits of the log to its share of the memory, and reports whether they
// were higher.
func (c *Setup) limitLog(share int64) bool {
	most := cli.ByteSize(max(share, leastLogBytes))
	if c.MaxLogBytes <= most {
		return false
	}
	c.MaxLogBytes, c.SnapshotBytes = most, min(c.SnapshotBytes, most/8*3)
	return true
}

// A ballast is never used, so it takes no memory of the machine. But the garbage collector, which runs when the
// heap has doubled, counts it: without it a small store is searched for garbage after every thousand requests, at a
// tenth of their cost.
type ballast struct {
	bytes []byte
	size  int64 // of bytes while there is little history; 0 if they always stay
}

// newBallast allocates the ballast. memory is that of the process. used, if not 0, is how
// much the machine must really provide, as for that much data.
func newBallast(memory int64, used cli.ByteSize) *ballast {
	b := &ballast{bytes: make([]byte, max(min(ballastBytes, memory/64), int64(used)))}
	for i := 0; i < int(used); i += os.Getpagesize() {
		b.bytes[i] = 1
	}
	if used == 0 {
		b.size = int64(len(b.bytes))
	}
	return b
}

// fit drops the ballast while the store has much history. That is packed, so it too makes collections rarer without
// making them longer. The ballast returns only at a far lower size, since a new one may take real memory.
// It reports whether it has just dropped the ballast.
func (b *ballast) fit(history int64) (dropped bool) {
	switch {
	case b.size == 0:
	case history > ballastBytes:
		dropped, b.bytes = b.bytes != nil, nil
	case history < ballastBytes/4 && b.bytes == nil:
		b.bytes = make([]byte, b.size)
	}
	return dropped
}

// loadLog returns the wal.Options.Loaded that keeps the log in dir within the memory.
func loadLog(limit memory.Limit, dir string) func(int) error {
	load, done := limit.Begin(), int64(0)
	return func(bytes int) error {
		if done += int64(bytes); load.Add(bytes) {
			return nil
		}
		return load.Err(max(datadir.SizeOf(dir)-reserve.SizeIn(dir)-done, 0))
	}
}

// newMachine returns the state machine for what the disk holds.
func newMachine(limit memory.Limit, disk *raft.Restored) *server.Machine {
	replay := 0
	for _, e := range disk.Entries {
		if e.Index > disk.Snapshot.Index {
			replay += len(e.Data)
		}
	}
	return service.NewLimitedMachine(limit, int64(replay))
}

// memoryMetrics shows on /metrics the limit of the memory, and the capacities that follow from it.
type memoryMetrics struct {
	limit memory.Limit
	host  *host.Host
}

// Describe describes nothing: members, and so the series, come and go.
func (memoryMetrics) Describe(chan<- *prometheus.Desc) {}

// Collect reads the host's status once.
func (m memoryMetrics) Collect(out chan<- prometheus.Metric) {
	gauge := func(name, help string, bytes int64, label, value string) {
		out <- prometheus.MustNewConstMetric(prometheus.NewDesc(name, help, []string{label}, nil), prometheus.GaugeValue, float64(bytes), value)
	}
	limit := m.limit.Now()
	gauge("veche_memory_limit_bytes", "Memory that the server uses at most. The origin is GOMEMLIMIT, cgroup, machine or none.", limit.Bytes, "origin", limit.Origin)
	s := m.host.Status()
	for id, bytes := range s.Capacities {
		if _, member := s.Config.Member(id); member {
			gauge("veche_member_capacity_bytes",
				"The highest veche_store_resident_bytes that a member's memory allows. "+
					"It is 1 for a follower while the store is at its disk limit. Only the leader has those of others.",
				bytes, "member", server.ID(id).String())
		}
	}
}
