//go:build system

package main

import (
	"bufio"
	"encoding/json"
	"fmt"
	"net"
	"os"
	"testing"
	"time"

	"veche/internal/dev/testbed"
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
	c := testbed.Options{Program: testenv.Self(t)}.Processes(t, 0)
	s := settings{Service: testenv.FreeAddr(t), Peers: map[string]string{}}
	for name := range peers {
		s.Peers[name] = c.Add(name).PeerAddr()
	}
	text, _ := json.Marshal(s)
	for _, m := range c.Members {
		m.Env = []string{"VECHE_STANDBY=" + string(text), "TMPDIR=" + t.TempDir()}
		m.Exec(m.Program, m.Name)
	}
	first, n := number(t, s.Service)
	token := first
	for _, m := range c.Members {
		m.Kill()
		nextToken, next := number(t, s.Service)
		if nextToken < token || nextToken == token && next <= n {
			t.Errorf("after %d.%d comes %d.%d", token, n, nextToken, next)
		}
		token, n = nextToken, next
		m.Start()
	}
	if token == first {
		t.Error("no other process has taken over")
	}
}
