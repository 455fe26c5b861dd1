//go:build system

package elect

import (
	"bufio"
	"crypto/rand"
	"io"
	"net"
	"os/exec"
	"strings"
	"testing"

	"veche/internal/dev/testenv"
)

// Goal: a program runs only after the steward's answer. Method: the test is the steward.
func TestStart_RunsAProgramOnlyOnceItIsBound(t *testing.T) {
	for name, c := range map[string]struct {
		react  func(net.Conn, *term)
		want   error
		output string
	}{
		"bound":               {func(c net.Conn, _ *term) { _, _ = io.WriteString(c, "run\n") }, nil, "ran\n"},
		"refused":             {func(c net.Conn, _ *term) { c.Close() }, ErrDeposed, ""},
		"the term ends first": {func(_ net.Conn, t *term) { t.killPrograms() }, ErrDeposed, ""},
	} {
		t.Run(name, func(t *testing.T) {
			address, held, result := rand.Text(), electedTerm(t, Config{}), make(chan error, 1)
			defer held.killPrograms()
			l, err := net.Listen("unix", "@"+address)
			testenv.Check(t, err)
			defer l.Close()
			var output strings.Builder
			cmd := exec.Command("echo", "ran")
			cmd.Stdout = &output
			go func() { result <- held.startProgram(cmd, address) }()
			conn, err := l.Accept()
			testenv.Check(t, err)
			defer conn.Close()
			line, _ := bufio.NewReader(conn).ReadString('\n')
			c.react(conn, held)
			err = <-result
			_ = cmd.Wait() // after a refusal, Start has waited
			if !strings.HasPrefix(line, "program job 7 ") || err != c.want || output.String() != c.output {
				t.Errorf("after the line %q, Start returns %v, and the program writes %q", line, err, &output)
			}
		})
	}
}
