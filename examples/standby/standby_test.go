package main

import (
	"bufio"
	"encoding/json"
	"fmt"
	"net"
	"os"
	"os/exec"
	"testing"
	"time"

	"veche/cluster"
	"veche/internal/dev/testenv"
)

// settings is what a process of the test is told.
type settings struct {
	Service string
	Peers   map[string]string
}

// TestMain lets this test's binary be one of the three processes.
func TestMain(m *testing.M) {
	testenv.Isolate()
	if text := os.Getenv("VECHE_STANDBY"); text != "" {
		var s settings
		if err := json.Unmarshal([]byte(text), &s); err != nil {
			panic(err)
		}
		service, peers = s.Service, s.Peers
		main()
		return
	}
	os.Exit(m.Run())
}

// number asks for a number, until a process answers.
func number(t *testing.T, service string) (token, n uint64) {
	t.Helper()
	for end := time.Now().Add(time.Minute); time.Now().Before(end); <-time.After(5 * time.Millisecond) {
		c, err := net.Dial("tcp", service)
		if err != nil {
			continue
		}
		fmt.Fprintln(c)
		line, err := bufio.NewReader(c).ReadString('\n')
		c.Close()
		if err != nil {
			continue // its process was just killed
		}
		if _, err := fmt.Sscanf(line, "%d.%d\n", &token, &n); err != nil {
			t.Fatalf("the answer is %q", line)
		}
		return token, n
	}
	t.Fatal("no process serves")
	return 0, 0
}

// Goal: whichever process is killed, another one serves, and numbers grow. Method: real
// processes, each of which is killed once, so that at least one of them serves when it is.
func TestStandby_TakesOver(t *testing.T) {
	names := []string{"a", "b", "c"}
	held, claims, err := cluster.HoldPorts(len(names) + 1)
	if err != nil {
		t.Fatal(err)
	}
	s := settings{Service: held[3].Addr().String(), Peers: map[string]string{}}
	for k := range held {
		if k < 3 {
			s.Peers[names[k]] = held[k].Addr().String()
		}
		held[k].Close()
		defer claims[k].Close()
	}
	text, _ := json.Marshal(s)
	dir, running := t.TempDir(), map[string]*exec.Cmd{}
	start := func(name string) {
		cmd := exec.CommandContext(t.Context(), os.Args[0], name)
		cmd.Env, cmd.Stderr = append(os.Environ(), "VECHE_STANDBY="+string(text), "TMPDIR="+dir), t.Output()
		if err := cmd.Start(); err != nil {
			t.Fatal(err)
		}
		running[name] = cmd
	}
	kill := func(name string) {
		_ = running[name].Process.Kill()
		_ = running[name].Wait()
	}
	for _, name := range names {
		start(name)
		defer kill(name)
	}
	first, n := number(t, s.Service)
	token := first
	for _, name := range names {
		kill(name)
		nextToken, next := number(t, s.Service)
		if nextToken < token || nextToken == token && next <= n {
			t.Errorf("after %d.%d comes %d.%d", token, n, nextToken, next)
		}
		token, n = nextToken, next
		start(name)
	}
	if token == first {
		t.Error("no other process has taken over")
	}
}
