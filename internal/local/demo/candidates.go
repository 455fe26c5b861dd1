package demo

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"time"

	"veche/internal/local/cluster"
	"veche/internal/local/loopback"
	"veche/internal/sys/pgroup"
)

// jobScript is the job of each candidate, whose name is its $0.
const jobScript = `echo "$0 $VECHE_TOKEN $$"; exec sleep 600`

var (
	candidateNames = []string{"a", "b", "c"}
	candidateName  = regexp.MustCompile(`\b[abc]\b`)
)

// A job is one run of jobScript.
type job struct {
	candidate string
	token     int64
	pid       int
	began     time.Time // when its line arrived
}

// candidates are three processes of veche elect on loopback, which are their own cluster.
type candidates struct {
	dir     string
	program string
	clients []string // addresses
	claims  []io.Closer

	groups  pgroup.Groups
	readers sync.WaitGroup
	jobs    chan job
	exits   chan error // of those that have run no job
}

// start starts all candidates. The caller must call stop, also after an error.
func (c *candidates) start() (err error) {
	n := len(candidateNames)
	c.jobs, c.exits = make(chan job, n), make(chan error, n)
	if c.program, err = os.Executable(); err != nil {
		return fmt.Errorf("find this program's own file: %w", err)
	}
	held, claims, err := cluster.HoldPorts(2 * n)
	if err != nil {
		return err
	}
	c.claims = claims
	var peers []string
	for i, name := range candidateNames {
		peers = append(peers, name+"="+held[i].Addr().String())
		c.clients = append(c.clients, held[n+i].Addr().String())
	}
	for _, l := range held {
		loopback.Release(l)
	}
	for i, name := range candidateNames {
		cmd := c.command(context.Background(), "elect", "job", "--name", name, "--peers", strings.Join(peers, ","),
			"--listen-client", c.clients[i], "--cluster-token", cluster.Token, "--ttl", sceneTTL.String(),
			"--data-dir", name+".veche", "--", "sh", "-c", jobScript, name)
		if err := c.launch(name, cmd); err != nil {
			return fmt.Errorf("start the candidate %s: %w", name, err)
		}
	}
	return nil
}

// command returns a run of this program, without the variables that the user has set for a real cluster.
func (c *candidates) command(ctx context.Context, args ...string) *exec.Cmd {
	cmd := exec.CommandContext(ctx, c.program, args...)
	cmd.Dir = c.dir
	cmd.Env = slices.DeleteFunc(cmd.Environ(), func(v string) bool { return strings.HasPrefix(v, "VECHE_") || strings.HasPrefix(v, "ETCD") })
	return cmd
}

// launch starts a candidate, and reports its first job, or its exit without one.
func (c *candidates) launch(name string, cmd *exec.Cmd) error {
	log, err := os.Create(filepath.Join(c.dir, name+".log"))
	if err != nil {
		return err
	}
	defer log.Close()
	cmd.Stderr = log
	out, err := cmd.StdoutPipe()
	if err != nil {
		return err
	}
	if err := c.groups.Start(cmd, func(pgroup.Program) error { return nil }); err != nil {
		return err
	}
	c.readers.Go(func() {
		var j job
		if _, err := fmt.Fscanln(bufio.NewReader(out), &j.candidate, &j.token, &j.pid); err == nil {
			j.began = time.Now()
			c.jobs <- j
		}
		_, _ = io.Copy(io.Discard, out) // the pipe ends once the steward and the job have ended too
		_ = cmd.Wait()                  // ProcessState says how
		if j.began.IsZero() {
			text, _ := os.ReadFile(log.Name()) // the exit is reported without it too
			c.exits <- fmt.Errorf("the candidate %s has ended (%v):\n%s", name, cmd.ProcessState, text)
		}
	})
	return nil
}

// nextJob waits until a job starts.
func (c *candidates) nextJob(ctx context.Context) (job, error) {
	select {
	case j := <-c.jobs:
		return j, nil
	case err := <-c.exits:
		return job{}, err
	case <-ctx.Done():
		return job{}, errors.New("no candidate has started the job")
	}
}

// awaitQueue waits until veche elections lists all candidates.
func (c *candidates) awaitQueue(ctx context.Context) error {
	for {
		text, err := c.command(ctx, "elections", "job", "--endpoints", strings.Join(c.clients, ",")).Output()
		if err == nil && len(candidateName.FindAll(text, -1)) == len(candidateNames) {
			return nil
		}
		select {
		case <-time.After(queueEvery):
		case err := <-c.exits:
			return err
		case <-ctx.Done():
			return errors.New("some candidates have not entered the election")
		}
	}
}

// stop kills the candidates, and waits until their stewards and jobs have ended.
func (c *candidates) stop() {
	c.groups.Kill()
	c.readers.Wait()
	for _, claim := range c.claims {
		claim.Close()
	}
}
