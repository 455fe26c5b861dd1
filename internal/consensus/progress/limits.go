package progress

import "veche/raft"

const (
	// timeoutMin is above the syncs of a busy disk, and leaves a lease of 10 s the time to be renewed elsewhere.
	timeoutMin = 2 * raft.Second
	// faster is how many times shorter the waits of a member must be for it to relieve another.
	faster = 4

	// A Monitor looks at a turn that comes lookEvery after its last look, and asks for one after lookLatest. No more than
	// that counts between two looks, so work does not age while the process is suspended.
	lookEvery  = 90 * raft.Millisecond
	lookLatest = 300 * raft.Millisecond

	// While work waits, disks are tested after testEvery, and links after probeEvery.
	testEvery  = 500 * raft.Millisecond
	probeEvery = 500 * raft.Millisecond
	// probeBytes is more than a jumbo frame holds.
	probeBytes = 9 << 10

	// A member is slow if its reach has been slowFrom for slowAfter. No two places on Earth are that far apart.
	slowFrom, slowAfter = 500 * raft.Millisecond, 3 * raft.Second
	// pauseMemory is the time within which two pauses of a process count as its reach.
	pauseMemory = 30 * raft.Second
	// slowRest is how long a leader that has given way for its reach relieves no other.
	slowRest = 60 * raft.Second

	// A changed report is sent after changeEvery, and the same one after repeatEvery.
	changeEvery = 200 * raft.Millisecond
	repeatEvery = raft.Second
	// A silent member gets one after silentEvery. It may have gone back to a release that closes a connection at
	// each report, and needs a connection without one to tell its level.
	silentEvery = 3 * raft.Second

	// unstoredMax is how many writes may wait for the disk of a member that is fed. Its core holds a reply for each.
	unstoredMax = 1024

	// reportedMax is the longest wait that a message can hold.
	reportedMax = 100_000 * raft.Second
)

// Timeout returns how long work may wait, given the longest election timeout as it is configured and as it is in force.
// A timeout that has grown shows real delays, while a configured one is mostly a margin.
func Timeout(configured, inForce raft.Duration) raft.Duration {
	if inForce > configured {
		return max(timeoutMin, inForce)
	}
	return max(timeoutMin, configured/2)
}
