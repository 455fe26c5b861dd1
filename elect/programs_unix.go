//go:build linux || darwin || freebsd || openbsd

package elect

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"os"
	"os/exec"
	"strconv"
	"syscall"

	"veche/internal/rules/election"
	"veche/internal/sys/pgroup"
)

// programs are those that Term.Start has started. They have a lock of their own.
type programs struct{ pgroup.Groups }

// kill kills the programs of t, and logs that if any still ran. The logger may be blocked.
func (p *programs) kill(t *term) {
	if p.Kill() {
		advice := slog.String("to_prevent", pgroup.KilledRemedy)
		if t.why == election.Gone || t.why == election.Closed {
			advice = slog.String("after", t.why.Advice().Cause)
		}
		briefly(func() {
			t.link.steward.cfg.Logger.Warn(pgroup.KilledText, "election", t.held.Election, "token", t.held.Token, advice)
		})
	}
}

// killOffspring kills what this process has started in the ordinary way since it last held no term.
func killOffspring() { pgroup.KillOffspring() }

// startProgram starts a command. binder is the address in the line bind, if the steward has sent that.
func (t *term) startProgram(cmd *exec.Cmd, binder string) error {
	var unheld error
	err := t.programs.Start(cmd, func(p pgroup.Program) error {
		line := []string{"program", t.held.Election, strconv.FormatInt(t.held.Token, 10), strconv.Itoa(p.PID), p.Tag}
		if unheld = p.Unheld; binder != "" {
			err := bind(t.starts, binder, line)
			if !errors.Is(err, os.ErrPermission) {
				return err
			}
			unheld = err
		}
		t.link.send(line...)
		return nil
	})
	if err == pgroup.ErrKilled {
		return ErrDeposed
	}
	if err == nil && unheld != nil {
		t.link.steward.cfg.Logger.Warn("a program was marked only after its start, so Veche may miss a daemon "+
			"that it has started at once, and not kill it with the term; run it in the foreground",
			"election", t.held.Election, "why", unheld)
	}
	return err
}

// bind sends the line program over a connection of its own, and waits until the program may run.
func bind(ctx context.Context, address string, line []string) error {
	conn, err := net.DialUnix("unix", nil, &net.UnixAddr{Name: "@" + address})
	if errors.Is(err, syscall.ECONNREFUSED) {
		return ErrDeposed // the steward has ended
	}
	if err != nil {
		return fmt.Errorf("elect: name the program to the steward: %w", err)
	}
	defer conn.Close()
	defer context.AfterFunc(ctx, func() { conn.Close() })()
	_, _ = conn.Write(election.AppendLine(nil, line...)) // after an error there is no answer
	answer, _ := bufio.NewReader(conn).ReadBytes('\n')
	if words, _ := election.Words(answer); len(words) == 0 || words[0] != "run" {
		return ErrDeposed
	}
	return nil
}
