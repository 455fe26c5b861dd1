package peerguard

import "time"

const (
	// reviewEvery is how often open connections are judged again, besides after each change of users.
	reviewEvery = 5 * time.Second
	// memberKept is how long a member counts that the configuration does not have. One that was removed
	// must still learn of that, and one that others have named is about to be in the log.
	memberKept = 30 * time.Second
	// surveyMax limits a survey, and surveyPause is the least time between two, which strangers can cause.
	surveyMax   = 3 * time.Second
	surveyPause = 250 * time.Millisecond
	// surveyWait is how long a verdict waits for a survey: half of the time that a dialer waits for
	// its hello. The verdict is tried again every surveyPoll, since a silent member delays the end.
	surveyWait = time.Second
	surveyPoll = 20 * time.Millisecond
	// membersMax limits the members that are known: several times as many as a cluster has.
	membersMax = 128
	// introductionMax limits the request with which a newcomer introduces itself.
	introductionMax = 64 << 10
)
