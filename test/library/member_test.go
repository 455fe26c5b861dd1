//go:build system

package library

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"os/signal"
	"reflect"
	"runtime"
	"syscall"
	"testing"
	"time"

	"veche"
	"veche/internal/dev/testenv"
	"veche/transport"
)

// memberVariable makes this test's program one member, with the settings in it.
const memberVariable = "VECHE_TEST_MEMBER"

// TestMain runs the tests, or a member for one of them.
func TestMain(m *testing.M) {
	testenv.Isolate()
	if text := os.Getenv(memberVariable); text != "" {
		if err := beMember(text); err != nil {
			fmt.Fprintln(os.Stderr, err)
			os.Exit(1)
		}
		return
	}
	os.Exit(m.Run())
}

type memberSettings struct {
	Name, Dir, Listen string
	Peers             map[string]string
	Heartbeat         time.Duration
	Busy              int    // goroutines of a job that never waits
	Steps             string // a file in which a program of each job notes its steps
	HeapMiB           int
	Timeout           time.Duration
	NoLifeLanes       bool
}

// variable returns the settings as an entry of the environment.
func (s memberSettings) variable() string {
	text, err := json.Marshal(s)
	testenv.Must(err)
	return memberVariable + "=" + string(text)
}

// beMember leads whenever it can, and writes what it sees.
func beMember(text string) error {
	var s memberSettings
	if err := json.Unmarshal([]byte(text), &s); err != nil {
		return err
	}
	defer runtime.KeepAlive(bytes.Repeat([]byte{1}, s.HeapMiB<<20))
	n, err := veche.Open(s.Dir, s.Name, s.Peers, nil, veche.Config{Listen: s.Listen, Heartbeat: s.Heartbeat, ElectionTimeout: s.Timeout, NoLifeLanes: s.NoLifeLanes})
	if err != nil {
		return err
	}
	if s.Busy > 0 {
		return beBusy(n, s.Name, s.Busy)
	}
	if s.Steps != "" {
		go noteConnected(n, s)
	}
	bug := make(chan os.Signal, 1)
	signal.Notify(bug, syscall.SIGUSR1)
	go func() { panic(<-bug) }()
	out := json.NewEncoder(os.Stdout)
	return n.Lead(context.Background(), func(ctx context.Context, t veche.Term) error {
		began := time.Now().UnixNano()
		if s.Steps != "" {
			go runStepper(t, s.Steps)
		}
		for looked := time.NewTicker(time.Millisecond); ; {
			from := time.Now().UnixNano()
			if t.Valid() {
				_ = out.Encode(sight{s.Name, t.Token(), false, from, time.Now().UnixNano()}) // fails if the test has ended
			}
			select {
			case <-looked.C:
			case <-ctx.Done():
				_ = out.Encode(sight{s.Name, t.Token(), true, began, time.Now().UnixNano()})
				return nil
			}
		}
	})
}

// noteConnected creates a file once a member hears both others, on life lanes if it has those.
func noteConnected(n *veche.Node, s memberSettings) {
	// No exported name shows the life lanes.
	lanes := (*transport.Transport)(reflect.ValueOf(n).Elem().FieldByName("transport").UnsafePointer())
	testenv.Await(time.Hour, 10*time.Millisecond, func() bool {
		heard := 0
		for _, p := range lanes.Stats().Peers {
			if p.Direct || s.NoLifeLanes && len(p.Heard) > 0 {
				heard++
			}
		}
		return heard == 2
	})
	testenv.Must(os.WriteFile(s.Steps+s.Name, nil, 0o600))
}

// runStepper runs a program whose child keeps appending the term's token to a file.
func runStepper(t veche.Term, file string) {
	cmd := exec.Command("sh", "-c", `while echo $0 >>"$1"; do sleep 0.001; done & wait`, fmt.Sprint(t.Token()), file)
	if t.Start(cmd) == nil {
		_ = cmd.Wait() // it is killed
	}
}
