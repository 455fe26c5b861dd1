//go:build system || clients

package clients

import (
	"context"
	"fmt"
	"log"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"veche/elect"
)

// runOutage is an application with the default settings and a number of jobs, which lead again after each term.
// It prints "all have begun" and "all have ended". Those of the kind "steps" work in steps that ignore their context.
func runOutage(kind, number, place string) {
	const step = 5 * time.Second
	cfg := elect.Config{Endpoints: []string{place}}
	if strings.Contains(place, "://") {
		cfg = elect.Config{Store: place}
	}
	s, err := elect.Start(cfg)
	if err != nil {
		log.Fatal(err)
	}
	count, _ := strconv.ParseInt(number, 10, 64) // the test has made it
	note := func(counter *atomic.Int64, text string) {
		if counter.Add(1)%count == 0 {
			fmt.Println(text)
		}
	}
	var begun, ended atomic.Int64
	job := func(ctx context.Context, t elect.Term) error {
		note(&begun, "all have begun")
		for kind == "steps" && ctx.Err() == nil {
			if t.Remaining() > step {
				<-time.After(step)
				continue
			}
			fmt.Println("the step does not fit")
			select {
			case <-ctx.Done():
			case <-time.After(time.Second):
			}
		}
		<-ctx.Done()
		note(&ended, "all have ended")
		return nil
	}
	failures := make(chan error)
	for n := range count {
		go func() { failures <- s.Lead(context.Background(), fmt.Sprint("job-", n), job) }()
	}
	log.Fatal(<-failures)
}
