package wal

import (
	"errors"
	"strconv"

	"veche/raft"
)

// formatMax is the highest format that this program reads. A directory is made with
// identityFormat. From 4 on, its format is the highest raft.Configuration.Floor that it
// has stored, so that a program below that level refuses it.
const formatMax = uint32(raft.LevelNow)

// Format returns the format of the data directory. It never falls. Any goroutine may call it.
func (l *Log) Format() int {
	l.mu.Lock()
	defer l.mu.Unlock()
	return int(max(l.format, identityFormat))
}

// raiseFormat durably raises the directory's format to a floor that is about to be stored.
func (l *Log) raiseFormat(floor raft.Level) error {
	if int(floor) <= l.Format() {
		return nil
	}
	l.smallMu.Lock()
	defer l.smallMu.Unlock()
	if int(floor) <= l.Format() {
		return nil
	}
	if !l.making { // Make writes the identity last
		d := identity{Identity: l.id, incarnation: l.incarnation, boot: l.boot, format: uint32(floor)}
		if err := replace(l.fs, l.dir, identityName, d.encode()); err != nil {
			return err
		}
		l.small[identityName] = d.encode()
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.format = uint32(floor)
	return nil
}

// floorOf returns the highest floor of the configurations in a write.
func floorOf(w *raft.Write) (floor raft.Level) {
	for _, b := range [...]*raft.Base{w.Snapshot, w.Cut} {
		if b != nil {
			floor = max(floor, b.Config.Floor)
		}
	}
	for k := range w.Entries {
		if e := &w.Entries[k]; e.Kind == raft.EntryConfig {
			var c raft.Configuration
			if raft.DecodeConfiguration(e.Data, &c) == nil {
				floor = max(floor, c.Floor)
			}
		}
	}
	return floor
}

// formatError refuses a directory of a later release. It is raft.ErrNewer.
type formatError struct {
	dir     string
	format  uint32
	doubted bool // the checksum does not confirm the number
}

func (e *formatError) Error() string {
	text := "data directory " + e.dir + " has format " + strconv.FormatUint(uint64(e.format), 10) +
		", and this program reads formats up to " + strconv.Itoa(int(formatMax)) +
		": a newer release of Veche has written it; start it with a newer program. Nothing was changed"
	if e.doubted {
		text += ". If no newer release has used it, check the disk: the checksum of " + identityName + " does not confirm the format"
	}
	return text
}

func (e *formatError) Is(target error) bool {
	return target == raft.ErrNewer || e.doubted && target == ErrDamaged
}

// checkFrameRelease returns an error if a later release wrote the payload of an intact
// frame. That is no damage, so no salvage may drop it.
func checkFrameRelease(w *walk, f *frame, payload []byte) error {
	if f.kind != frameWrite && f.kind != frameReset {
		return nil
	}
	if err := raft.DecodeWrite(payload, new(raft.Write)); errors.Is(err, raft.ErrNewer) {
		return wrap("the record at offset "+strconv.FormatInt(w.at, 10)+" of "+w.name, raft.ErrNewer)
	}
	return nil
}
