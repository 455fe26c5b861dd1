package scenes

// works are applications: the leader runs a job, of which there must never be two, and
// which writes to a database outside of the cluster.
var works = []plot{
	// The job dies with the leader's process, and the next leader begins it anew.
	{
		id: "job-crash", jobs: true,
		settings: eyes + "; lease on",
		script: elected + `
			until job S1
			beat works: cluster
			wait 120ms; draw S3 170ms; draw S2 S4 S5 280ms; until not job S1 writes; crash S1
			beat dies: cluster
			until leader S3; until job S3
			beat begins: cluster logs
			until token 2
			beat goes-on: cluster
		`,
		ends: "leader S3; job S3; not job S1; token 2",
		tries: `
			again at goes-on: crash S3
		`,
	},
	// The leader's process freezes, and does not know it.
	{
		id: "job-frozen", of: "job-crash", jobs: true,
		settings: eyes + "; lease on",
		script: elected + `
			until token 1; draw S3 170ms; draw S2 S4 S5 280ms; until not job S1 writes; pause S1 700ms
			beat frozen: cluster
			until leader S3; until token 2
			beat other: cluster figure5
			until not job S1
			beat thaws: cluster
			until role S1 follower; until same logs
			beat one: cluster figure5
		`,
		ends: "leader S3; job S3; not job S1; refuses 0",
	},
	// It freezes between looking whether it may write, and writing.
	{
		id: "job-token", of: "job-crash", jobs: true,
		settings: eyes + "; lease on",
		script: elected + `
			until token 1; draw S3 170ms; draw S2 S4 S5 280ms; until job S1 writes; pause S1 700ms
			beat between: cluster
			until leader S3; until token 2
			beat other: cluster
			until not job S1
			beat sent: cluster
			until refuses 1
			beat refused: cluster
		`,
		ends: "leader S3; job S3; not job S1; token 2",
	},
}
