package kube

import "time"

const (
	// requestMax limits one request, and one dial, if the caller sets no earlier deadline.
	requestMax = 10 * time.Second
	// idleMax is how long an unused connection is kept. Load balancers silently drop one after a minute or more.
	idleMax = 45 * time.Second

	// triesMax is how often a request is sent while the server answers that it has too many.
	triesMax = 3
	// pauseMax limits the pause that such an answer asks for, since a founding may be waiting.
	pauseMax = 10 * time.Second

	// pagePods is the length of one page of a list, which then takes about 1 MiB.
	pagePods = 100
	// pagesMax ends a list that would go on for ever.
	pagesMax = 200
	// answerBytesMax holds a page of unusually large pods.
	answerBytesMax = 32 << 20
)
