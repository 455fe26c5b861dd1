package main

import (
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net/netip"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"time"

	"veche/internal/dev/beam"
)

const (
	// dnsDelay is the nodes' --dns-delay. The listing lags by up to half of it, and keeps ended nodes for as long.
	dnsDelay = time.Second
	appName  = "app.internal"
	peerPort = 7000
)

// containerSite gives each node namespaces of its own, in which Erlang is process 1. The nodes share a bridge, and
// dnsmasq lists them under one name. This process must be alone in its network and mount namespaces.
type containerSite struct {
	network netip.Prefix
	expect  int
	dir     string
	dnsmasq *exec.Cmd
	hidden  []*vessel // from the nodes that are launched next

	mu     sync.Mutex // guards: listed, and the file of that name
	listed map[int]bool
}

func newContainerSite(network netip.Prefix, expect int) (s *containerSite, err error) {
	s = &containerSite{network: network, expect: expect, listed: map[int]bool{}}
	if s.dir, err = os.MkdirTemp("", "veche-dns-"); err != nil {
		return nil, err
	}
	server := s.address(-1)
	err = shell(fmt.Sprintf(`ip link set lo up; ip link add bridge type bridge; ip link set bridge address 02:00:00:00:00:01 up; %s
		echo nameserver %s > "$0/resolv.conf"; mount --bind "$0/resolv.conf" /etc/resolv.conf; : > "$0/listed"`, s.assign(server, "bridge"), server), s.dir)
	if err != nil {
		return nil, err
	}
	s.dnsmasq = exec.Command("dnsmasq", "--no-daemon", "--conf-file=/dev/null", "--no-resolv", "--no-hosts", "--local=/#/", "--addn-hosts="+filepath.Join(s.dir, "listed"))
	return s, s.dnsmasq.Start()
}

func shell(script string, args ...string) error {
	if out, err := exec.Command("sh", append([]string{"-ec", script}, args...)...).CombinedOutput(); err != nil {
		return fmt.Errorf("%s: %w: %s", script, err, out)
	}
	return nil
}

// address returns that of a node, or for -1 that of the bridge.
func (s *containerSite) address(node int) netip.Addr {
	addr := s.network.Addr()
	for range node + 2 {
		addr = addr.Next()
	}
	return addr
}

// assign returns the command that gives an address to a device.
func (s *containerSite) assign(addr netip.Addr, device string) string {
	command := fmt.Sprintf("ip address add %s/%d dev %s", addr, s.network.Bits(), device)
	if addr.Is6() {
		command += " nodad"
	}
	return command
}

func (s *containerSite) launch(node int, erl func([]string) *exec.Cmd, line func(string)) (*beam.Family, string, error) {
	cmd := erl([]string{fmt.Sprintf("--peers=dns:%s:%d", appName, peerPort), fmt.Sprint("--expect=", s.expect), "--dns-delay=" + dnsDelay.String()})
	script := fmt.Sprintf("read linked; mount -t proc proc /proc; echo %s > /proc/sys/kernel/hostname; ip link set lo up; ip link set eth0 up; %s\n", nodeName(node), s.assign(s.address(node), "eth0"))
	for _, v := range s.hidden {
		script += fmt.Sprintf("ip route add blackhole %s\n", s.address(v.node))
	}
	container := exec.Command("sh", append([]string{"-ec", script + `exec "$@"`, "sh"}, cmd.Args...)...)
	container.Env, container.Dir, container.SysProcAttr = cmd.Env, cmd.Dir, newNamespaces()
	f, err := beam.Launch(container, line)
	if err != nil {
		return nil, "", err
	}
	if err = shell(fmt.Sprintf("ip link add node%d master bridge up type veth peer name eth0 netns %d", node, f.First.Pid)); err == nil {
		_, err = io.WriteString(f.Input, "\n")
	}
	s.list(node, true)
	return f, netip.AddrPortFrom(s.address(node), peerPort).String(), err
}

func (s *containerSite) ended(node int) { s.list(node, false) }

// list adds a node to the listing, or removes it, a while from now.
func (s *containerSite) list(node int, runs bool) {
	time.AfterFunc(rand.N(dnsDelay/2), func() {
		s.mu.Lock()
		defer s.mu.Unlock()
		if _, known := s.listed[node]; !known || !runs {
			s.listed[node] = runs
		}
		var hosts strings.Builder
		for node, runs := range s.listed {
			if runs {
				fmt.Fprintln(&hosts, s.address(node), appName)
			}
		}
		next := filepath.Join(s.dir, "next")
		// A failure keeps a node from becoming ready, which is reported.
		_ = errors.Join(os.WriteFile(next, []byte(hosts.String()), 0o600), os.Rename(next, filepath.Join(s.dir, "listed")), s.dnsmasq.Process.Signal(syscall.SIGHUP))
	})
}

// reveal lets some nodes reach those that were hidden from them.
func (s *containerSite) reveal(to []*vessel) (err error) {
	for _, v := range to {
		for _, h := range s.hidden {
			err = errors.Join(err, shell(fmt.Sprintf("nsenter --target %d --net ip route delete blackhole %s", v.First.Pid, s.address(h.node))))
		}
	}
	s.hidden = nil
	return err
}

func (s *containerSite) close() {
	_ = s.dnsmasq.Process.Kill() // it may have ended
	_ = s.dnsmasq.Wait()
	_ = os.RemoveAll(s.dir)
}
