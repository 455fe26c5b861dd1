//go:build clients

package clients

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"veche/internal/dev/child"
	"veche/internal/dev/testenv"
)

// restarting is a service that starts its successor within its first term. The manual's lines stand for %s.
const restarting = `package main

import (
	"context"
	"fmt"
	"os"
	"time"

	"github.com/cloudflare/tableflip"
	"golang.org/x/sys/unix"
	"veche/elect"
)

func main() {
	upgrader, _ := tableflip.New(tableflip.Options{})
	if os.Args[2] == "exempt" {
		%s
	}
	s, err := elect.Start(elect.Config{Endpoints: []string{os.Args[1]}, TTL: time.Hour})
	if err != nil || upgrader.Ready() != nil {
		panic(err)
	}
	if upgrader.HasParent() {
		fmt.Println("successor", os.Getpid())
	}
	panic(s.Lead(context.Background(), "job", func(ctx context.Context, _ elect.Term) error {
		if fmt.Println("master", os.Getpid()); !upgrader.HasParent() {
			go upgrader.Upgrade()
		}
		<-ctx.Done()
		return nil
	}))
}
`

// Goal: with the manual's lines, the successor of a restart in place takes over from an old master that crashes.
// Without them it is killed, and the log says how to prevent that.
func TestGo_ASuccessorExemptsItself(t *testing.T) {
	t.Parallel()
	const tableflip = "github.com/cloudflare/tableflip" // from Debian's package
	dir := t.TempDir()
	lines := testenv.CodeBlocks(t, "../../docs/elect/go.md#restarting-in-place", "go", 1)[0]
	must(t, os.WriteFile(filepath.Join(dir, "main.go"), fmt.Appendf(nil, restarting, lines), 0o600))
	runIn(t, "../..", nil, "sh", "-ec", `cp go.mod go.sum "$0"
		go mod edit -require=$1@v1.0.0 -replace=$1=/usr/share/gocode/src/$1 "$0/go.mod"
		go build -modfile="$0/go.mod" -o "$0/service" "$0/main.go"`, dir, tableflip)
	for _, kind := range []string{"exempt", "marked"} {
		s := startService(t)
		cmd := exec.Command("sh", "-c", `"$@" & exec sleep 600`, "sh", filepath.Join(dir, "service"), s.endpoint, kind)
		cmd.Env = append(os.Environ(), "VECHE_PROGRAM="+s.program)
		p := child.Start(t, cmd)
		pidOf := func(role string) int {
			pid, err := strconv.Atoi(strings.Fields(p.Out.Await(role))[1])
			must(t, err)
			t.Cleanup(func() { signalAll(syscall.SIGKILL, pid) })
			return pid
		}
		old, successor := pidOf("master"), pidOf("successor")
		if signalAll(syscall.SIGKILL, old); kind == "exempt" {
			p.Out.Expect(fmt.Sprint("master ", successor))
		} else {
			p.Log.Await("programs were killed", strconv.Itoa(successor), "prlimit --locks=unlimited")
		}
	}
}
