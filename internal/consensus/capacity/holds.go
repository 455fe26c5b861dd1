package capacity

// A Hold keeps compacted values on disk for a reader whose speed the member does not control: a backup, or
// a peer that catches up. Sizes are in bytes, and times in milliseconds.
type Hold struct {
	// Garbage is what cannot be freed because of the hold, and KeptMillis how long there has been any.
	Garbage, KeptMillis int64
	// IdleMillis is the time since the reader last took data.
	IdleMillis int64
	// Store is the size of the large values that the store needs.
	Store int64
	// Short is set while the member's disk is short of room.
	Short bool
}

const (
	// HoldShortMillis lets a reader that is nearly done finish on a disk that is short of room.
	HoldShortMillis = 1000
	// A reader that has been idle for HoldPauseMillis may keep half the store's size, or HoldPauseBytes
	// if that is more. Buffers make a slow reader look idle for so long.
	HoldPauseMillis = 10_000
	HoldPauseBytes  = 32 << 20
	// A reader that has been idle for HoldStallMillis may keep nothing.
	HoldStallMillis = 60_000
	// Any other reader may keep twice the store's size, or HoldBytes if that is more.
	HoldBytes = 1 << 30
)

// GivesWay reports whether the hold must end, so that its garbage can be freed.
func (h Hold) GivesWay() bool {
	switch {
	case h.Garbage <= 0:
		return false
	case h.Short && h.KeptMillis >= HoldShortMillis, h.IdleMillis >= HoldStallMillis:
		return true
	case h.IdleMillis >= HoldPauseMillis:
		return h.Garbage > max(h.Store/2, HoldPauseBytes)
	}
	return h.Garbage > max(2*h.Store, HoldBytes)
}
