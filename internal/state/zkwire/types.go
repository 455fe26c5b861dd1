package zkwire

// FrameMax is the default limit for the frames of clients, as of ZooKeeper's jute.maxbuffer.
const FrameMax = 1<<20 - 1

// An Op is the operation of a request.
type Op int32

// The operations that are served.
const (
	OpCreate          Op = 1
	OpDelete          Op = 2
	OpExists          Op = 3
	OpGet             Op = 4
	OpSet             Op = 5
	OpGetACL          Op = 6
	OpSetACL          Op = 7
	OpChildren        Op = 8
	OpSync            Op = 9
	OpPing            Op = 11
	OpChildren2       Op = 12 // with the Stat, as OpCreate2
	OpCheck           Op = 13
	OpMulti           Op = 14
	OpCreate2         Op = 15
	OpCheckWatches    Op = 17
	OpRemoveWatches   Op = 18
	OpCreateContainer Op = 19
	OpCreateTTL       Op = 21
	OpMultiRead       Op = 22
	OpAuth            Op = 100
	OpSetWatches      Op = 101
	OpSASL            Op = 102
	OpEphemerals      Op = 103
	OpDescendants     Op = 104
	OpSetWatches2     Op = 105
	OpAddWatch        Op = 106
	OpWhoAmI          Op = 107
	OpClose           Op = -11

	// OpFailed is the operation of a part of a multi that has failed.
	OpFailed Op = -1
	// OpUnserved stands for every other operation, and for a request that needs a feature which is not served.
	OpUnserved Op = -100
)

// Creates reports whether an operation creates a node.
func (op Op) Creates() bool {
	return op == OpCreate || op == OpCreate2 || op == OpCreateContainer || op == OpCreateTTL
}

// Writes reports whether an operation goes through the log.
func (op Op) Writes() bool {
	return op.isWritingPart() || op == OpSetACL || op == OpMulti || op == OpClose
}

func (op Op) isWritingPart() bool {
	return op.Creates() || op == OpDelete || op == OpSet || op == OpCheck
}

// A Code is the error in a reply.
type Code int32

// The codes, with the names that ZooKeeper has for them.
const (
	OK                      Code = 0
	SystemError             Code = -1
	RuntimeInconsistency    Code = -2
	MarshallingError        Code = -5
	Unimplemented           Code = -6
	BadArguments            Code = -8
	NoNode                  Code = -101
	NoAuth                  Code = -102
	BadVersion              Code = -103
	NoChildrenForEphemerals Code = -108
	NodeExists              Code = -110
	NotEmpty                Code = -111
	InvalidACL              Code = -114
	AuthFailed              Code = -115
	NoWatcher               Code = -121
	AuthRequired            Code = -124 // SessionClosedRequireAuth
)

// The flags of a create. The first two are bits, and the others are values.
const (
	Ephemeral, Sequential, Container = 1, 2, 4
	WithTTL, SequentialWithTTL       = 5, 6
)

// AnyVersion is the version of a request without a condition.
const AnyVersion = -1

// An Event is what has happened to a node.
type Event int32

// The events.
const (
	Created Event = 1 + iota
	Deleted
	DataChanged
	ChildrenChanged
)

// Perms are rights on a node.
type Perms int32

// The rights.
const (
	PermRead Perms = 1 << iota
	PermWrite
	PermCreate
	PermDelete
	PermAdmin
	PermAll Perms = 1<<iota - 1
)

// An Identity is who a client is, or whom an ACL means.
type Identity struct{ Scheme, ID string }

// An ACL grants rights to an identity.
type ACL struct {
	Perms Perms
	Identity
}

// A Stat describes a node. Times are milliseconds since 1970.
type Stat struct {
	Czxid, Mzxid, Ctime, Mtime  int64
	Version, Cversion, Aversion int32
	Owner                       int64 // the session of an ephemeral node
	Length, Children            int32
	Pzxid                       int64
}
