//go:build system || clients

package clients

import (
	"bufio"
	"bytes"
	"os"
	"os/exec"
	"slices"
	"strings"
	"testing"
	"time"

	"veche/internal/dev/child"
	"veche/internal/rules/election"
)

// hang is how long a test waits for something that must happen.
const hang = time.Minute

// peer exchanges lines with another process. It reads only while it is asked for a line.
type peer struct {
	t        *testing.T
	process  *child.Process // nil for a fake steward
	from, to *os.File
	lines    *bufio.Reader
	pending  [][]string // read, and not yet expected
}

func newPeer(t *testing.T, from, to *os.File) *peer {
	return &peer{t: t, from: from, to: to, lines: bufio.NewReader(from)}
}

// startPeer starts a command, which is killed when the test ends. A failed test shows its standard error.
func startPeer(t *testing.T, cmd *exec.Cmd) *peer {
	stdin, to, err := os.Pipe()
	must(t, err)
	defer stdin.Close()
	from, stdout, err := os.Pipe()
	must(t, err)
	defer stdout.Close()
	cmd.Stdin, cmd.Stdout = stdin, stdout
	p := newPeer(t, from, to)
	p.process = child.Start(t, cmd)
	t.Cleanup(func() {
		p.process.Kill() // before it sees the end of its input
		p.close()
		if strings.Contains(p.process.Log.String(), "DATA RACE") {
			t.Errorf("%s has reported a data race", cmd.Path)
		}
	})
	return p
}

func (p *peer) close() {
	p.from.Close()
	p.to.Close()
}

func (p *peer) write(line string) {
	p.t.Helper()
	must(p.t, p.to.SetWriteDeadline(time.Now().Add(hang)))
	_, err := p.to.WriteString(line + "\n")
	must(p.t, err)
}

// read adds a line to those that are pending. It must be encoded as the protocol demands.
func (p *peer) read() error {
	line, err := p.lines.ReadBytes('\n')
	if err != nil {
		return err
	}
	words, err := election.Words(line)
	if err != nil || len(words) == 0 || bytes.ContainsFunc(line[:len(line)-1], func(r rune) bool { return r < ' ' || r > '~' }) {
		p.t.Fatalf("malformed line %.200q", line)
	}
	p.pending = append(p.pending, words)
	return nil
}

// next returns the oldest line with the same subject as like.
func (p *peer) next(like ...string) []string {
	p.t.Helper()
	must(p.t, p.from.SetReadDeadline(time.Now().Add(hang)))
	for {
		if at := slices.IndexFunc(p.pending, func(l []string) bool { return subject(l) == subject(like) }); at >= 0 {
			line := p.pending[at]
			p.pending = slices.Delete(p.pending, at, at+1)
			return line
		}
		if err := p.read(); err != nil {
			p.t.Fatalf("waiting for %.100q: %v; other lines: %.100q", like, err, p.pending)
		}
	}
}

// subject returns what a line is about. Lines with different subjects may come in any order.
func subject(line []string) string {
	switch {
	case len(line) == 1 || slices.Contains([]string{"hello", "ask", "put", "ready", "history"}, line[0]):
		return line[0]
	case line[0] == "valid", line[0] == "lasting":
		return strings.Join(line[:2], " ")
	}
	return " " + line[1]
}
