package main

import (
	"bytes"
	"context"
	"fmt"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"sync"
	"time"
)

// An outcome is what a test has done.
type outcome struct {
	test
	failed  []string // the innermost subtests that have failed, or the test itself
	skipped bool
	took    time.Duration
	output  []byte
}

// stacksTime is the time in which a test that has reached its limit prints its stacks. It is killed after that.
const stacksTime = 10 * time.Second

// listedTime is the time for a test that is expected to fail. It may wait for minutes for what no longer happens.
const listedTime = 40 * time.Second

// limits are the times after which a test counts as failed.
type limits struct{ usual, listed time.Duration }

// runAll runs tests, each within a limit, and reports their outcomes one at a time. A test that calls t.Parallel
// shares the machine with others. Any other test ends before the next one begins.
func runAll(ctx context.Context, tests []test, wide int, limit limits, report func(outcome)) {
	var running sync.WaitGroup
	var reporting sync.Mutex
	slots := make(chan struct{}, wide)
	for _, t := range tests {
		if slots <- struct{}{}; ctx.Err() != nil {
			break
		}
		shares := make(chan struct{})
		next := sync.OnceFunc(func() { close(shares) })
		running.Go(func() {
			defer func() { <-slots; next() }()
			o := t.run(ctx, limit, next)
			reporting.Lock()
			defer reporting.Unlock()
			report(o)
		})
		<-shares
	}
	running.Wait()
}

// run runs a test. It calls parallel if the test says that it may run beside others. Each listed subtest runs apart,
// so that its short limit ends no other.
func (t test) run(ctx context.Context, limit limits, parallel func()) outcome {
	if slices.Contains(t.listed, t.name) {
		return t.runPart(ctx, limit.listed, parallel, "-test.run="+pattern(t.name))
	}
	var running sync.WaitGroup
	parts := make([]outcome, len(t.listed))
	for k, subtest := range t.listed {
		running.Go(func() { parts[k] = t.runPart(ctx, limit.listed, parallel, "-test.run="+pattern(subtest)) })
	}
	o := t.runPart(ctx, limit.usual, parallel, "-test.run="+pattern(t.name), "-test.skip="+pattern(t.listed...))
	running.Wait()
	for k, part := range parts {
		if o.took, o.output = max(o.took, part.took), append(o.output, part.output...); len(part.failed) > 0 {
			o.failed = append(o.failed, t.listed[k])
		}
	}
	return o
}

// pattern returns the pattern of go test that selects exactly some tests or subtests.
func pattern(names ...string) string {
	var each []string
	for _, name := range names {
		each = append(each, "^"+strings.ReplaceAll(regexp.QuoteMeta(name), "/", "$/^")+"$")
	}
	return strings.Join(each, "|")
}

// runPart runs what some flags select of a test, in a process of its own.
func (t test) runPart(ctx context.Context, limit time.Duration, parallel func(), selection ...string) outcome {
	ctx, cancel := context.WithTimeout(ctx, limit+stacksTime)
	defer cancel()
	args := append(selection, "-test.v", fmt.Sprint("-test.timeout=", limit))
	cmd := exec.CommandContext(ctx, t.program, append(args, t.flags...)...)
	out := &watched{line: []byte("=== PAUSE " + t.name + "\n"), seen: parallel}
	cmd.Dir, cmd.Stdout, cmd.Stderr = t.dir, out, out
	cmd.WaitDelay = stacksTime // a process that it has left behind may keep the output open
	began := time.Now()
	if err := cmd.Run(); err != nil {
		_, _ = fmt.Fprintln(out, err)
	}
	o := outcome{test: t, took: time.Since(began), output: out.all}
	o.failed, o.skipped = verdicts(t.name, out.all, cmd.ProcessState != nil && cmd.ProcessState.Success())
	return o
}

var verdictLine = regexp.MustCompile(`(?m)^ *--- (PASS|FAIL|SKIP): (\S+) \(`)

// verdicts reads the output of a test. A test that has hung or panicked fails as a whole.
func verdicts(name string, output []byte, succeeded bool) (failed []string, skipped bool) {
	own := ""
	for _, m := range verdictLine.FindAllSubmatch(output, -1) {
		verdict, of := string(m[1]), string(m[2])
		if of == name {
			own = verdict
		}
		if verdict == "FAIL" && within(of, name) { // a subtest follows its parent
			failed = append(slices.DeleteFunc(failed, func(parent string) bool { return within(of, parent) }), of)
		}
	}
	switch {
	case succeeded && own != "":
		return nil, own == "SKIP"
	case own == "FAIL" && bytes.Contains(output, []byte("\nFAIL\n")): // all its subtests have run
		return failed, false
	}
	return []string{name}, false
}

// watched keeps the output of a process, and calls seen once that has a line.
type watched struct {
	all, line []byte
	seen      func()
}

func (w *watched) Write(p []byte) (int, error) {
	from := max(0, len(w.all)-len(w.line))
	if w.all = append(w.all, p...); bytes.Contains(w.all[from:], w.line) {
		w.seen()
	}
	return len(p), nil
}
