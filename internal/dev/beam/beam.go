package beam

import (
	"bytes"
	"crypto/rand"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"veche/internal/local/loopback"
)

// Installed returns an error that names the package to install if Erlang is not on the path.
func Installed() error {
	for _, program := range []string{"erl", "erlc", "epmd"} {
		if _, err := exec.LookPath(program); err != nil {
			return fmt.Errorf("%s is not on the path; install Erlang/OTP 25 or later (apt install erlang-base, brew install erlang)", program)
		}
	}
	return nil
}

// Compile compiles the application in the directory app, and further files, into dir.
func Compile(dir, app string, files ...string) error {
	resource, err := os.ReadFile(filepath.Join(app, "src", "veche.app.src"))
	if err != nil {
		return err
	}
	sources, err := filepath.Glob(filepath.Join(app, "src", "*.erl"))
	if err != nil {
		return err
	}
	if out, err := exec.Command("erlc", slices.Concat([]string{"-o", dir}, sources, files)...).CombinedOutput(); err != nil {
		return fmt.Errorf("erlc: %w\n%s", err, out)
	}
	var modules []string
	for _, source := range sources {
		modules = append(modules, strings.TrimSuffix(filepath.Base(source), ".erl"))
	}
	resource = bytes.Replace(resource, []byte("{modules, []}"), []byte("{modules, ["+strings.Join(modules, ",")+"]}"), 1)
	return os.WriteFile(filepath.Join(dir, "veche.app"), resource, 0o600)
}

// Network is a running epmd.
type Network struct {
	// Env is the environment with which erl, rebar3 and mix start nodes in this network.
	Env []string

	epmd  *exec.Cmd
	claim io.Closer
}

// NewNetwork starts an epmd. The directory home becomes the nodes' HOME. The caller must call Close.
func NewNetwork(home string) (*Network, error) {
	if err := os.WriteFile(filepath.Join(home, ".erlang.cookie"), []byte(rand.Text()), 0o400); err != nil {
		return nil, err
	}
	held, claims, err := loopback.HoldPorts(1)
	if err != nil {
		return nil, err
	}
	address := held[0].Addr().(*net.TCPAddr)
	loopback.Release(held[0])
	n := &Network{epmd: exec.Command("epmd"), claim: claims[0]}
	n.Env = append(os.Environ(), "HOME="+home, "ERL_CRASH_DUMP_SECONDS=0",
		"ERL_EPMD_ADDRESS=127.0.0.1", fmt.Sprint("ERL_EPMD_PORT=", address.Port),
		"ERL_AFLAGS=-start_epmd false -kernel inet_dist_use_interface {127,0,0,1}")
	var said bytes.Buffer
	n.epmd.Env, n.epmd.Stderr = n.Env, &said
	if err := n.epmd.Start(); err != nil {
		n.claim.Close()
		return nil, err
	}
	for begun := time.Now(); time.Since(begun) < time.Minute; time.Sleep(5 * time.Millisecond) {
		if conn, err := net.DialTCP("tcp", nil, address); err == nil {
			return n, conn.Close()
		}
	}
	n.Close()
	return nil, fmt.Errorf("epmd does not listen at %s; %v: %s", address, n.epmd.ProcessState, &said)
}

// Close ends the epmd.
func (n *Network) Close() {
	_ = n.epmd.Process.Kill()
	_ = n.epmd.Wait()
	n.claim.Close()
}
