package demo

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"os"
	"syscall"
	"time"

	"veche/internal/daemon/cli"
)

// playMaster plays the opening scene, in which a master of veche elect is killed and replaced.
func playMaster(ctx context.Context, keep bool, out io.Writer) error {
	dir, err := os.MkdirTemp("", "veche-demo-")
	if err != nil {
		return fmt.Errorf("make a directory for the data: %w", err)
	}
	c := &candidates{dir: dir}
	if err = c.start(); err == nil {
		err = replaceMaster(ctx, c, out)
	}
	c.stop()
	if keep {
		fmt.Fprintf(out, "The candidates' data and logs are in %s\n", dir)
	} else {
		os.RemoveAll(dir)
	}
	switch {
	case ctx.Err() != nil:
		return cli.Failf("the demo was interrupted; its candidates are gone")
	case err != nil:
		return cli.Failf("%v", err)
	}
	fmt.Fprintln(out)
	return nil
}

// replaceMaster kills the first job, and measures the time from that signal to the first line of the next job.
func replaceMaster(ctx context.Context, c *candidates, out io.Writer) error {
	ctx, cancel := context.WithTimeout(ctx, sceneMax)
	defer cancel()
	const starts = "  %s is the master, and runs the job with token %d\n"
	fmt.Fprintln(out, "Three candidates of veche elect have the same job. Only the master runs it.")
	old, err := c.nextJob(ctx)
	if err != nil {
		return err
	}
	fmt.Fprintf(out, starts, old.candidate, old.token)
	if err := c.awaitQueue(ctx); err != nil {
		return err
	}
	select {
	case <-time.After(lookAtMaster):
	case j := <-c.jobs:
		return fmt.Errorf("%s has started the job before that of %s was killed", j.candidate, old.candidate)
	case <-ctx.Done():
		return ctx.Err()
	}
	fmt.Fprintf(out, "  kill -9 %d    # the master's job\n", old.pid)
	killed := time.Now()
	if err := syscall.Kill(old.pid, syscall.SIGKILL); err != nil {
		return fmt.Errorf("kill the job: %w", err)
	}
	next, err := c.nextJob(ctx)
	if err != nil {
		return err
	}
	fmt.Fprintf(out, starts, next.candidate, next.token)
	if next.token <= old.token {
		return fmt.Errorf("the token has not risen above %d", old.token)
	}
	fmt.Fprintf(out, "The job ran again %v ms after the kill, with a larger fencing token.\n", tookMS(next.began.Sub(killed)))
	return nil
}

// awaitEnter lets the user read the scene before the screen hides it. It reports false if the user quits.
func awaitEnter(ctx context.Context, in io.Reader, out io.Writer) bool {
	fmt.Fprintln(out, "Next comes Raft itself, with servers that you can kill and cut off.\nPress Enter to go on, or Ctrl-C to quit.")
	read := make(chan error, 1)
	go func() { // a read of a terminal cannot be cancelled, so after a signal it ends with the process
		_, err := bufio.NewReader(in).ReadString('\n')
		read <- err
	}()
	select {
	case err := <-read:
		return err == nil
	case <-ctx.Done():
		return false
	}
}
