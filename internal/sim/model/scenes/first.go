package scenes

// first is what a first visitor sees, who may never have heard of Raft. Messages
// and timeouts take four times as long as elsewhere, so that one can read meanwhile.
var first = []plot{
	{
		id:       "first-election",
		settings: "election 500ms 900ms; heartbeat 100ms; wire 40ms 50ms; fast off",
		script: elected + `
			beat leader: cluster
			wait 180ms; draw S3 520ms; draw S2 S4 S5 880ms; wait 50ms; crash S1
			beat crashed: cluster
			until role S3 candidate; wait 10ms
			beat asks: cluster
			until leader S3; wait 60ms
			beat elected: cluster
			wait 200ms; start S1; until not term S1 1; until same logs
			beat back: cluster
		`,
		ends: "leader S3; leaders 1; role S1 follower",
		tries: `
			again at elected: crash S3
		`,
	},
}
