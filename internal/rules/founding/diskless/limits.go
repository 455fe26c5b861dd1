package diskless

const (
	// TTLMax is the longest TTL of a master's term. Founders wait it out, so it cannot be a setting.
	TTLMax Time = 10_000
	// Hold is how long a leader may wait with its answer if the candidate that asks has the latest View.
	Hold Time = 1000
	// HandoverMax is how long any voter that leaves waits for its removal. After another voter's pause, Raft refuses that for 3 s.
	HandoverMax Time = 4000
	// LingerMax is how long after its signal a voter keeps a cluster alive for others. Most platforms kill it after 30 s.
	LingerMax Time = 25_000

	// contactMax is for how long a Status counts as present.
	contactMax = 3 * Hold
	// silenceMin is after how long a member that does not answer is replaced, unless the election timeout is long.
	silenceMin Time = 1000
	// gatherTime is how long a new leader waits for spare candidates before it lets the cluster shrink.
	gatherTime Time = 300
	// successorMax is how long a voter that leaves keeps its vote while a successor catches up. It is half of HandoverMax.
	successorMax Time = 2000
	// patience is how long a new cluster, a majority that has met again, or a new member may take to serve.
	patience Time = 10_000
	// restTime is how long a candidate whose member has failed does not run another one.
	restTime Time = 10_000
	// steadyMax is for how long DNS must repeat an answer before a cluster is given up on it, unless the delay is shorter.
	steadyMax Time = 3000
	// startingMax is for how long a newly listed address may be a candidate that starts. Its image may have to be fetched.
	startingMax Time = 120_000
	// A candidate that has lost a Seat is Shy for shyMin, and four times as long after each further loss, up to shyMax.
	shyMin, shyMax Time = 30_000, 8 * 3_600_000
	// huddleMax is for how long a majority on one machine may be a step of a deploy, once the newcomers may vote.
	huddleMax Time = 60_000

	// revisionMargin lies between the highest known revision and a new cluster's, since the last ones may be unknown.
	revisionMargin = 1_000_000
	// strangersMax is how many candidates are asked at once, beyond the voters and the founder.
	strangersMax = 3
	// newcomersMax is how many new candidates a leader calls at once, to learn whether it can connect to them.
	newcomersMax = 20
)

// The limits of candidates with a roster.
const (
	// lookEvery is how often a member reads the Roster, to notice a reset or a later cluster.
	lookEvery Time = 2000
	// searchTime is how long a candidate asks only the recorded voters for their leader, before it lists the pods.
	searchTime Time = 50
	// surveyAfter is the time without a leader after which a survey begins. It hides a Raft election.
	surveyAfter Time = 500
	// The pause between two surveys, and the time for a candidate to answer in one, grow while there is no leader.
	surveyEveryMin, surveyEveryMax Time = 100, 2000
	answerMin, answerMax           Time = 400, 1500
	// surveyEach lengthens that pause for each further pod, unless the candidate has a Seat. A survey lists and asks them all.
	surveyEach Time = 50
	// seniority is by how much a candidate must be older to be preferred as a founder.
	seniority Time = 3000
	// probation is how long a pod of another version must have run to become the second of two voters, or any voter after a restart.
	probation Time = 120_000
	// resortAfter is how long a last voter waits for a better successor than such a restarted pod.
	resortAfter Time = 5000
	// schedulingMax is how long a last voter waits for a successor's pod to get a machine, and creationMax for it to exist.
	schedulingMax, creationMax Time = 3000, 1000
)

// The limits of candidates with a witness.
const (
	// renewEvery is when a renewal is due. The caller's next look at the clock makes that about a second.
	renewEvery Time = 900
	// A leader that applies nothing for stallMax, while entries wait, cannot commit. A founder has openMax to begin.
	stallMax, openMax Time = 1000, 3000
	// lateAfter is when an answer of the witness, or the news of a renewal, is late.
	lateAfter Time = 1000
	// servedFor is how long an answer of the leader counts. The next one is due after Hold.
	servedFor = Hold + 400
	// A leader whose writes fail keeps its office for writesFailMax. A founder leaves it as long after its last attempt.
	writesFailMax Time = 3000
	// Up to fewWatchers candidates that wait read a Roster that is being renewed every watchRenewed.
	// Otherwise they pause for watchStanding, which is the mean pause of client-go, and up to watchSpread more.
	fewWatchers                                   = 8
	watchRenewed, watchStanding, watchSpread Time = 1500, 3200, 1000
	// rereadMin is the least time between two reads that the news of another cluster cause.
	rereadMin Time = 250
	// testedFor is how long a test of the disk counts.
	testedFor Time = 5000
)
