package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/signal"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"time"

	"veche/test/internal/releases"
	"veche/test/internal/testsource"
)

// These paths begin at the top of the tree. The checkout lies within that, since some tests need git.
const (
	correctionsFile = "test/previous/corrections.tsv"
	checkoutsDir    = ".cache"
	logsDir         = "bin/previous"
)

// A check is one run of this program.
type check struct {
	release releases.Release
	suites  []suite
	only    *regexp.Regexp
	limit   time.Duration
	listed  []correction

	released, today *testsource.Tree

	counts     map[string]int // of the tests, by their verdict
	complaints []string
}

func main() {
	names := flag.String("suite", "", "only these suites, between commas")
	only := flag.String("run", "", "only the tests whose name matches this pattern")
	limit := flag.Duration("limit", 8*time.Minute, "the time after which a test counts as hung")
	flag.Parse()
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	c, err := newCheck(*names, *only, *limit)
	if err == nil {
		err = c.run(ctx)
	}
	if stop(); err != nil {
		fmt.Fprintln(os.Stderr, "previous:", err)
		os.Exit(1)
	}
}

func newCheck(names, only string, limit time.Duration) (c *check, err error) {
	if os.Getenv("VECHE_PROGRAMS") == "" { // the tests would build the release's program
		return nil, errors.New("VECHE_PROGRAMS is not set; run make test-previous")
	}
	c = &check{release: releases.Last(), limit: limit, counts: map[string]int{}}
	if c.suites, err = suitesNamed(names); err != nil {
		return nil, err
	}
	if c.only, err = regexp.Compile(only); err != nil {
		return nil, fmt.Errorf("-run: %w", err)
	}
	text, err := os.ReadFile(correctionsFile)
	if err == nil {
		c.listed, err = parseCorrections(string(text))
	}
	if err != nil {
		return nil, fmt.Errorf("%s: %w", correctionsFile, err)
	}
	return c, nil
}

func (c *check) run(ctx context.Context) error {
	began := time.Now()
	if err := errors.Join(os.MkdirAll(checkoutsDir, 0o755), os.MkdirAll(logsDir, 0o755)); err != nil {
		return err
	}
	tree, err := c.checkout()
	defer os.RemoveAll(tree)
	if err != nil {
		return err
	}
	c.released, c.today = testsource.NewTree(os.DirFS(tree)), testsource.NewTree(os.DirFS("."))
	for _, s := range c.suites {
		for _, pkg := range s.packages {
			if err := c.runPackage(ctx, s, tree, pkg); err != nil {
				c.complaints = append(c.complaints, err.Error())
			}
			if ctx.Err() != nil {
				return errors.New("interrupted")
			}
		}
	}
	return c.summarize(time.Since(began))
}

// checkout returns a new directory with the sources of the release.
func (c *check) checkout() (string, error) {
	top, err := filepath.Abs(checkoutsDir)
	if err != nil {
		return "", err
	}
	tree, err := os.MkdirTemp(top, "previous-")
	if err != nil {
		return "", err
	}
	return tree, errors.Join(os.Chmod(tree, 0o755), c.release.Checkout(tree)) // some tests become another user
}

func (c *check) runPackage(ctx context.Context, s suite, tree, pkg string) error {
	tests, err := s.tests(ctx, tree, pkg)
	if err != nil {
		return err
	}
	tests = slices.DeleteFunc(tests, func(t test) bool {
		why := whyLeftOut(t.name)
		if why != "" && c.only.MatchString(t.name) {
			c.counts[verdictLeftOut]++
			fmt.Printf("%s: %s is left out, since %s\n", s.name, t.name, why)
		}
		return why != ""
	})
	c.complaints = append(c.complaints, strays(pkg, tests, c.listed)...)
	tests = slices.DeleteFunc(tests, func(t test) bool { return !c.only.MatchString(t.name) })
	for k, t := range tests {
		for _, x := range c.listed {
			if x.pkg == pkg && within(x.test, t.name) {
				tests[k].listed = append(tests[k].listed, x.test)
			}
		}
	}
	if tests, err = c.dropUnchanged(ctx, s, pkg, tests); err != nil || len(tests) == 0 {
		return err
	}
	fmt.Printf("%s: compiling %s of %s\n", s.name, pkg, c.release.Commit)
	if err := s.compile(ctx, tests[0]); err != nil {
		return err
	}
	ended := 0
	runAll(ctx, tests, s.wide, limits{c.limit, min(c.limit, listedTime)}, func(o outcome) {
		if ended++; ctx.Err() == nil {
			fmt.Printf("%s: %d/%d %s %s (%.0f s)\n", s.name, ended, len(tests), c.note(o), o.name, o.took.Seconds())
		}
	})
	return nil
}

// dropUnchanged removes the tests that today's suite has unchanged, since the release check runs that against today's
// program. It keeps a test that is listed as failing, and all that were selected by their names.
func (c *check) dropUnchanged(ctx context.Context, s suite, pkg string, tests []test) (kept []test, _ error) {
	if _, err := os.Stat(pkg); s.whole || c.only.String() != "" || errors.Is(err, os.ErrNotExist) {
		return tests, nil
	}
	today, err := s.tests(ctx, ".", pkg)
	if err != nil {
		return nil, err
	}
	for _, t := range tests {
		same, err := testsource.Same(c.released, c.today, pkg, t.name)
		if err != nil {
			return nil, err
		}
		if !same || len(t.listed) > 0 || !slices.ContainsFunc(today, func(x test) bool { return x.name == t.name }) {
			kept = append(kept, t)
		}
	}
	c.counts[verdictUnchanged] += len(tests) - len(kept)
	fmt.Printf("%s: %d of %d tests of %s are unchanged, and left to today's suite\n",
		s.name, len(tests)-len(kept), len(tests), pkg)
	return kept, nil
}

// The verdicts on a test.
const (
	verdictPassed    = "passed"
	verdictListed    = "failed as listed"
	verdictWrong     = "WRONG"
	verdictSkipped   = "skipped"
	verdictUnchanged = "unchanged"
	verdictLeftOut   = "left out"
)

// note records an outcome, and returns its verdict.
func (c *check) note(o outcome) (verdict string) {
	complaints := judge(o, c.listed)
	switch {
	case len(complaints) > 0:
		verdict = verdictWrong
	case len(o.failed) > 0:
		verdict = verdictListed
	case o.skipped:
		verdict = verdictSkipped
	default:
		verdict = verdictPassed
	}
	log := filepath.Join(logsDir, filepath.Base(o.pkg)+"."+o.name+".log")
	if len(o.failed) == 0 {
		_ = os.Remove(log) // of an earlier run, if any
	} else if err := os.WriteFile(log, o.output, 0o644); err != nil {
		complaints = append(complaints, err.Error())
	} else if len(complaints) > 0 {
		complaints[len(complaints)-1] += "; see " + log
	}
	c.counts[verdict]++
	c.complaints = append(c.complaints, complaints...)
	return verdict
}

func (c *check) summarize(took time.Duration) error {
	var counts []string
	for _, verdict := range []string{
		verdictPassed, verdictListed, verdictWrong, verdictSkipped, verdictUnchanged, verdictLeftOut,
	} {
		counts = append(counts, fmt.Sprint(c.counts[verdict], " ", strings.ToLower(verdict)))
	}
	fmt.Printf("\n%s\nThe tests of %s took %.0f s: %s.\n",
		otherSuites, c.release.Commit, took.Seconds(), strings.Join(counts, ", "))
	switch {
	case len(c.complaints) > 0:
		return fmt.Errorf("exactly the tests in %s must fail, each for a correction:\n  %s",
			correctionsFile, strings.Join(c.complaints, "\n  "))
	case c.counts[verdictPassed]+c.counts[verdictListed]+c.counts[verdictUnchanged] == 0:
		return errors.New("no test has run; check SUITE and RUN")
	}
	return nil
}
