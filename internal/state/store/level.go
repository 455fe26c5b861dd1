package store

// levels has the feature level (raft.Level) at which each kind of command was introduced.
// A new field, a higher limit, or a new effect of an old command, is a new kind.
//
// Snapshots and digests follow the commands: a store that has applied no command of a level
// writes the same snapshot, and has the same digest, as a release below that level.
var levels = [kinds]uint8{
	KindPut: 1, KindDeleteRange: 1, KindTxn: 1, KindCompact: 1,
	KindRaise: 3, KindLeaseGrant: 3, KindLeaseRevoke: 3, KindLeaseRenew: 3, KindTick: 3, KindQuota: 3,
	KindLeaseGrantMillis: 4, KindAuthChange: 4, kindAs: 4, KindLargeTxn: 4,
	KindLoss: 5, KindLeaseKeep: 5, KindLeaseClose: 5, KindLeaseLapse: 5, KindTreeSession: 5, KindTreeWrite: 5,
	kindTreeWriteIPv6: 6,
}

// Level returns the feature level that a program needs to apply a command, and whether this
// release knows its kind.
func Level(command []byte) (level uint8, known bool) {
	if len(command) < 2 || command[0] != commandVersion || Kind(command[1]) >= kinds {
		return 0, false
	}
	level = levels[command[1]]
	if inner := withoutActor(command); len(inner) > 1 && len(inner) < len(command) {
		if inner[0] != commandVersion || Kind(inner[1]) >= kinds {
			return 0, false
		}
		level = max(level, levels[inner[1]])
	}
	return level, level != 0
}

// Unknown reports whether a command may be one that only a later release can read. One that
// only exceeds a limit, or is too short to name a kind, is refused by every release alike.
func Unknown(command []byte) bool {
	if len(command) < 2 {
		return false
	}
	d := decoder{b: command}
	_, err := d.command()
	return err != nil && !d.invalid
}

// newerSnapshotError is the ErrSnapshotMalformed of a snapshot with a later version.
type newerSnapshotError struct{}

func (newerSnapshotError) Error() string {
	return "the snapshot was written by a newer release of Veche; upgrade this program"
}

func (newerSnapshotError) Unwrap() error { return ErrSnapshotMalformed }
