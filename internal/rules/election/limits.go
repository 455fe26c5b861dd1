package election

// Time is a reading of a monotonic clock, or a duration, in nanoseconds.
type Time int64

const (
	// Millisecond is the unit of times in lines.
	Millisecond Time = 1_000_000
	// Never is later than any reading.
	Never Time = 1 << 62
)

// HoldVariable is set in the environment of a steward whose application knows the line hold.
const HoldVariable = "VECHE_HOLD"

// BindVariable is set in the environment of a steward whose application knows the line bind.
const BindVariable = "VECHE_BIND"

// LossVariable is set in the environment of a steward whose application knows the lines vacant, lost and released.
const LossVariable = "VECHE_LOSS"

// LastingVariable is set in the environment of a steward whose application wants no log of its locks. It may send
// the lines lasting and retired.
const LastingVariable = "VECHE_LASTING"

// LocksVariable is set in the environment of a steward whose application knows the line locks.
const LocksVariable = "VECHE_LOCKS"

// EraseVariable is set in the environment of a steward whose application knows the line erases.
const EraseVariable = "VECHE_ERASE"

// DeployVariable is set in the environment of a steward whose application knows the line deploy. Its value says
// whether the deploy may go on already.
const DeployVariable, DeployWaiting, DeployPassed = "VECHE_DEPLOY", "waiting", "passed"

// EndsItselfVariable is set in the environment of a steward whose application ends its own process if a job is overdue.
// With the value EndsByTimer, a timer of the kernel does so even if that process is frozen.
const EndsItselfVariable, EndsByTimer = "VECHE_ENDS_ITSELF", "timer"

// StderrVariable is the number of an inherited descriptor, if a steward's standard error is read only while its
// application lives. The line that explains the application's end goes there.
const StderrVariable = "VECHE_STDERR"

// YieldVariable is set in the environment of a steward whose application knows the line yield. With the
// value YieldOwn, the application itself limits how long a job may take to end.
const YieldVariable, YieldOwn = "VECHE_YIELD", "own"

// LogVariable has the value LogLines in the environment of a steward whose application wants the lines log.
const LogVariable, LogLines = "VECHE_LOG", "lines"

// ListVariable names the setting from which a package has derived --peers or --endpoints. FloorVariable names a file
// for the largest token that outlasts a renaming of the node, and ReleaseVariable the application that writes it.
const ListVariable, FloorVariable, ReleaseVariable = "VECHE_LIST", "VECHE_FLOOR_FILE", "VECHE_RELEASE"

const (
	// LineMax bounds a line in bytes. The service's default limit for a request fits three times,
	// even if every byte is escaped.
	LineMax = 16 << 20
	// NameMax bounds the name of an election in bytes.
	NameMax = 1 << 10
	// ValueMax bounds the value of a candidate in bytes. Every other candidate holds a copy.
	ValueMax = 64 << 10

	// A master yields at most YieldsMax times in one election within YieldsPeriod, and YieldsAlikeMax times for one
	// priority. The first limit is higher, since each node that returns makes spread elections move.
	YieldsMax, YieldsAlikeMax, YieldsPeriod = 20, 3, 600_000 * Millisecond
	// preemptPauseMax bounds the pause between requests to preempt that have no effect.
	preemptPauseMax = 60_000 * Millisecond

	// few is the number of elections or terms up to which a walk over all of them costs nothing worth saving.
	few = 64
	// A promise extends more than a few terms only if it adds 1/gainParts of its length. That is about TTL/80.
	gainParts = 64
	// removesMax is how many keys a closing steward deletes one by one, which lets a successor tell a
	// release from an expiry. With more it only revokes its lease.
	removesMax = 16
	// One request enters from entersMin to entersMax queues, and at first entersFirst. Larger ones hold up
	// the renewals of all clients for too long before their sender notices.
	entersMin, entersFirst, entersMax = 2, 4, 32
	// slowAnswersMax is for how many slow answers a new lease stays unproven. The service may only be far away.
	slowAnswersMax = 4
	// asksMax is how many unanswered asks Deadlines remembers. Older ones would give no validity.
	asksMax = 1024
	// localLease is the TTL of a local steward's lease: ten years.
	localLease = 3650 * 24 * 3_600_000 * Millisecond
	// localPromise bounds the promises under that lease. The timers of many languages take 31 bits of milliseconds.
	localPromise = (1<<31 - 1) * Millisecond
	// promiseMax bounds the milliseconds of a promise, so that sums do not overflow.
	promiseMax = 1 << 40
)
