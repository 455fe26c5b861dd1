//go:build system

package elect

import (
	"context"
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"veche/elect"
	"veche/internal/dev/testbed"
	"veche/internal/dev/testenv"
)

// Goal: a term that is still valid starts no program once its steward has died, since nothing would kill that program.
func TestStart_NeedsASteward(t *testing.T) {
	s := newShell(t, 1, testbed.Options{})
	pid := filepath.Join(s.dir, "pid")
	steward := must(elect.Start(elect.Config{
		Program: s.veche, Endpoints: testbed.ClientAddrs(s.Members...), TTL: hang, Args: []string{"--check", "echo $PPID > '" + pid + "'"},
	}))
	defer steward.Close(t.Context())
	leading, done := context.WithCancel(t.Context())
	defer done()
	_ = steward.Lead(leading, "job", func(ctx context.Context, term elect.Term) error {
		testenv.Check(t, syscall.Kill(must(strconv.Atoi(strings.TrimSpace(string(must(os.ReadFile(pid)))))), syscall.SIGKILL))
		<-ctx.Done()
		if err := term.Start(exec.Command("true")); !errors.Is(err, elect.ErrDeposed) || !term.Valid() {
			t.Errorf("Start returns %v, and the term is valid: %v", err, term.Valid())
		}
		done()
		return nil
	})
	if leading.Err() == nil {
		t.Error("the job has not run")
	}
}
