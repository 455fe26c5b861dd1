package capacity

// Shares are the parts of the memory of a server, in bytes.
type Shares struct {
	// Clients is for connections, requests, answers and watches together.
	Clients int64
	// Log is the highest limit of the Raft log. A slow follower's log takes half as much again.
	Log int64
	// Store is for the store, which lends clients what it does not use.
	Store int64
	// Quota is the highest size of what the store has in memory; see StoreMemory.
	Quota int64
	// Values is how many bytes of large values the store keeps in memory, within Quota.
	Values int64
	// Engine is for the buffers and the cache of the values on disk. Once it is used, Quota pays for it.
	Engine int64
}

const (
	// fixedBytes is what an idle server needs, with the buffers of its disk and its peers.
	fixedBytes = 16 << 20
	// clientsExtra is what clients get beyond a quarter, so that a small server has room for
	// a large answer.
	clientsExtra = 32 << 20
	// quotaPercent limits the quota, since the keys of a delete stay in memory for one more compaction
	// and do not count. If they are long, a store that is filled again takes twice its size.
	quotaPercent = 36
	// logKept is the part of the log's tenth that a small server does not give up for its store.
	logKept = 14 << 20
	// valuesMax is more than most clusters hold. engineMax leaves caching to the kernel.
	valuesMax = 64 << 20
	engineMin = 8 << 20
	engineMax = 48 << 20
)

// Divide divides the memory that the Go runtime may use. Garbage takes what is not in use.
func Divide(all int64) Shares {
	s := Shares{Clients: min(all/4+clientsExtra, all/5*2)}
	rest, quota := all-fixedBytes-s.Clients, all/100*quotaPercent
	s.Log = min(all/10, max((rest-StoreMemory(quota))/3*2, logKept))
	s.Store = max(rest-s.Log/2*3, all/8)
	s.Quota = min(sizeIn(s.Store), quota)
	s.Values, s.Engine = min(s.Quota/8, valuesMax), min(max(all/24, engineMin), engineMax)
	return s
}

// OfLarge returns the part of Quota that a store uses for large bytes of large values.
func (s Shares) OfLarge(large int64, engineInUse bool) int64 {
	if engineInUse || large > s.Values {
		return min(large, s.Values) + sizeIn(s.Engine)
	}
	return large
}

// StoreMemory returns the memory that a store takes for a resident size. Most data need little more than
// their size. Tiny keys with leases, and keys that the allocator rounds up to pages, need almost a quarter more.
func StoreMemory(size int64) int64 { return size + size/4 }

// sizeIn is the inverse of StoreMemory.
func sizeIn(memory int64) int64 { return memory / 5 * 4 }
