package datadir

import "regexp"

// Group is the only Raft group in the log of a server.
const Group = 1

// ValuesName is the folder of a data directory that has the large values.
const ValuesName = "values"

// NotesName is the file with the outcomes of comparisons with those values. It must outlast their folder.
const NotesName = "comparisons"

// ForcedName is the file that says that the last start had --force-new-cluster. The flag is easily
// left in a unit or manifest, and would split the cluster at a restart after it has grown again.
const ForcedName = "forced"

// ClaimedName is the file by which a data directory remembers that an earlier cluster has dialed it.
// Without it, the server would be a second one as soon as the others had removed it.
const ClaimedName = "claimed"

// RestoredName is the file in which a member that was restored with a list of members keeps what
// they have agreed on.
const RestoredName = "restore-state"

// RestoringName is the file that keeps a server out of a directory in which a restore has not written
// anything yet. The restore holds a lock on it.
const RestoringName = "restore-begun"

// UnadoptedName begins the name of a folder with restored data that the cluster did not begin with.
const UnadoptedName = "not-adopted"

// FixturesName is the directory of self-signed certificates in a data directory, as in etcd's.
const FixturesName = "fixtures"

// A recovery writes the new data directory into a folder of the old one, which may be a mount
// point that cannot be renamed. Then the files change places. Without an identity a
// directory does not start, so the old one goes first, and the new one comes last:
//
//	recovering/       the new files, whole once its identity is there
//	before-recovery/  the old files
//	recovered/        the new files, once all old ones are out of their way
const (
	FreshName = "recovering"
	ReadyName = "recovered"
	KeptName  = "before-recovery"
)

// PeersName is the file that says by which certificates the other members are known.
const PeersName = "member-subjects"

// AgeName is the file that says for how long a restored or recovered cluster has served.
const AgeName = "age"

// LogFileName matches segments, snapshots and temporary files, but no backup with a name like etcd.snap.
var LogFileName = regexp.MustCompile(`^[0-9a-f]{16}(-[0-9a-f]{16})*\.(wal|snap|part)$|\.tmp$`)

// pledgeFileName matches the files that tell a restarted voter for how long it must not vote.
var pledgeFileName = regexp.MustCompile(`^[0-9a-f]{16}(\.promise|-[0-9a-f]{16}\.ceiling)$`)

// OwnFile reports whether a file of a data directory is part of its log.
func OwnFile(name string) bool {
	if name == AddressName || name == RemovedName || name == FloorName {
		return true
	}
	return name == "identity" || name == "unfinished" || name == "applying" || name == "origin" || name == RestoredName || name == ForcedName || name == AgeName || name == PeersName || name == ClaimedName || name == ValuesName || name == NotesName || LogFileName.MatchString(name)
}
