package veche

import "time"

// idleMax limits the pause between two looks for a leader that runs no job. The election timeout may have grown to
// 10 s after a fault, and five of those would be too long without a job.
const idleMax = 3 * time.Second

// jobEndMax is how long a job may take to return after its term has ended. A planned stop waits that long, and then
// the job counts as hung. It leaves time for the rest of Close within the 10 s that Docker allows.
const jobEndMax = 8 * time.Second

// batchMax limits a call of ApplyBatch, since all of it counts as one command for the member's health.
const batchMax = 1024

// waitersMax limits the calls of Propose that wait for room. That is four times as many as can be under way, so the
// last one waits for about four rounds of a full member.
const waitersMax = 1 << 16

// segmentBytesMax is the size of a log's files, unless an eighth of Config.MaxLogBytes is less. Even an idle member has
// two, which add up in a program with many small clusters.
const segmentBytesMax = 16 << 20
