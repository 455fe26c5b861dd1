package sim

// Class is a kind of fault.
type Class uint8

// The classes of faults. A seed has each of them with a probability of one half, so that
// rare combinations occur (swarm testing), and each with its own intensity.
const (
	FaultDrop Class = iota
	FaultDelay
	FaultDuplicate
	FaultReorder
	FaultOneWay
	FaultPartition
	FaultIsolateLeader
	FaultBridge
	FaultSlowLink
	FaultCrash
	FaultCrashLeader
	FaultPowerCut
	FaultClusterPowerCut
	FaultPause
	FaultSlowDisk
	FaultStalledSync
	FaultDrift
	FaultPoint
	FaultTransfer
	FaultTorn
	FaultDiskError
	FaultFullDisk
	FaultSleep
	FaultWildDrift
	FaultLostDisk
	FaultAddLearner
	FaultAddVoter
	FaultPromote
	FaultDemote
	FaultRemove
	FaultRemoveLeader
	FaultReplace
	FaultJoint
	FaultRot
	FaultLevels
	FaultLateFounder
	FaultFounderDisk
	FaultLostMajority
	FaultRecovery
	FaultRotMajority
	FaultOldCopy
	FaultLyingDisk
	FaultSlowDisks
	FaultSettings
	FaultHangUp
	FaultSeveral
	FaultLeases
	FaultFalseDeath
	classes
)

// Further classes, which World.Faults does not count, since Classes is part of its type. Dates,
// rollout, timing and values are properties of a seed, and the others follow from them.
const (
	FaultDates Class = classes + iota
	FaultRollout
	FaultLongOutage
	FaultClockBack
	FaultNewCommand
	FaultOutdated
	FaultTiming
	FaultOtherSettings
	FaultTimeoutMoves
	FaultValues
	FaultValuesFetched
	FaultValuesFreed
	allClasses
)

// ByChance reports whether the class is one that affects messages at random.
func (c Class) ByChance() bool { return c <= FaultReorder }

// Lasting reports whether the class is a property of the whole seed.
func (c Class) Lasting() bool {
	return c == FaultDrift || c == FaultTorn || c == FaultWildDrift || c == FaultLevels || c == FaultLateFounder ||
		c == FaultSlowDisks || c == FaultSettings || c == FaultSeveral || c == FaultLeases || c == FaultFalseDeath ||
		c == FaultDates || c == FaultRollout || c == FaultTiming || c == FaultValues
}

// AtFounding reports whether the class occurs only in the first seconds of a seed.
func (c Class) AtFounding() bool { return c == FaultFounderDisk }

// weight returns how often the class occurs relative to others of the same seed.
func (c Class) weight() int {
	if c == FaultPoint || c == FaultRecovery {
		return 3
	}
	return 1
}

// Classes is the number of classes of faults.
const Classes = int(classes)

// String returns the name of the class.
func (c Class) String() string {
	if weather && int(c) < len(classNames) {
		return classNames[c]
	}
	return "fault " + num(uint64(c))
}

var classNames = [allClasses]string{
	"dropped messages", "delayed messages", "duplicated and replayed messages", "reordered messages",
	"one-way cuts", "partitions", "isolated leaders", "bridges", "slow links",
	"crashes", "crashes of the leader", "power cuts of a server", "power cuts of the cluster",
	"pauses", "slow disks", "stalled syncs", "drifting clocks",
	"ends at a named point", "handovers",
	"torn sectors", "errors of a disk", "full disks",
	"sleeping machines", "clocks beyond the bound",
	"lost disks", "learners added", "voters added", "promotions", "demotions", "removals", "removals of the leader",
	"replacements", "several changes at once",
	"bits that change on a disk", "programs of two levels",
	"founders that start late", "founders that lose their disks", "lost majorities", "recoveries of a survivor",
	"bits that change on most disks", "old copies of a disk put back", "disks that lie",
	"disks that are always slow", "election timeouts that differ", "connections that close",
	"clients with several requests at once", "clients with leases", "leaders that one voter takes for dead",
	"dates and large numbers", "upgrades and rollbacks", "outages of days or months", "wall clocks set back",
	"commands of a new level", "programs below the floor",
	"timing that follows delays", "restarts with other timing", "changes of a timeout",
	"values on disk", "requests for values", "collections of values",
}

// ClassNamed returns the class with a name.
func ClassNamed(words string) (Class, bool) {
	for c, name := range classNames {
		if name == words {
			return Class(c), true
		}
	}
	return 0, false
}
