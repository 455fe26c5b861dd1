//go:build linux

package kubelet

import (
	"context"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"runtime"
	"strings"

	"golang.org/x/sys/unix"
)

// serviceHost is where pods find the API server, whose certificate must have this address.
const serviceHost = "10.98.0.1"

// A netns is a network namespace. It lasts while its file is open, or a process is in it.
type netns struct{ *os.File }

func newNetns() (netns, error) {
	var n netns
	err := onOwnThread(func() error {
		err := unix.Unshare(unix.CLONE_NEWNET)
		if err == nil {
			n.File, err = os.Open("/proc/thread-self/ns/net")
		}
		return err
	})
	return n, err
}

// onOwnThread calls f on a thread that runs nothing afterwards.
func onOwnThread(f func() error) error {
	done := make(chan error)
	go func() {
		runtime.LockOSThread()
		done <- f()
	}()
	return <-done
}

// do calls f, whose sockets and processes then belong to the namespace.
func (n netns) do(f func() error) error {
	return onOwnThread(func() error {
		if err := unix.Setns(int(n.Fd()), unix.CLONE_NEWNET); err != nil {
			return fmt.Errorf("enter a network namespace: %w", err)
		}
		return f()
	})
}

// ip runs commands of the program ip.
func (n netns) ip(commands ...string) error {
	return n.do(func() error {
		cmd := exec.Command("ip", "-batch", "-")
		cmd.Stdin = strings.NewReader(strings.Join(commands, "\n") + "\n")
		if out, err := cmd.CombinedOutput(); err != nil {
			return fmt.Errorf("ip %q: %w: %s", commands, err, out)
		}
		return nil
	})
}

func (n netns) dial(ctx context.Context, network, addr string) (conn net.Conn, err error) {
	err = n.do(func() error {
		conn, err = new(net.Dialer).DialContext(ctx, network, addr)
		return err
	})
	return conn, err
}

// openHub makes the bridge of the pods, and forwards its port 443 to the API server.
// The bridge island is for the pods of machines that are cut off.
func (k *Kubelet) openHub() error {
	var l net.Listener
	err := k.hub.ip("link set lo up", "link add pods type bridge", "link set pods address 02:00:00:00:00:01 up",
		"address add "+serviceHost+"/8 dev pods", "link add island type bridge", "link set island arp off up")
	if err == nil {
		err = k.hub.do(func() error {
			l, err = net.Listen("tcp", serviceHost+":443")
			return err
		})
	}
	if err != nil {
		return err
	}
	context.AfterFunc(k.ctx, func() { l.Close() })
	k.tasks.Go(func() {
		for conn, err := l.Accept(); err == nil; conn, err = l.Accept() {
			k.tasks.Go(func() { k.forward(conn) })
		}
	})
	return nil
}

func (k *Kubelet) forward(in net.Conn) {
	defer in.Close()
	k.mu.Lock()
	route := k.route
	k.mu.Unlock()
	defer context.AfterFunc(route, func() { in.Close() })()
	out, err := new(net.Dialer).DialContext(route, "tcp", k.API.addr)
	if err != nil {
		return // the API server is down
	}
	k.tasks.Go(func() {
		defer out.Close()
		_, _ = io.Copy(out, in) // either side may end it
	})
	_, _ = io.Copy(in, out)
}

// connect sets the address of the pod's namespace, and links it to the bridge.
func (p *pod) connect() error {
	err := p.k.hub.ip(fmt.Sprintf("link add %s up type veth peer name eth0 netns /proc/%d/fd/%d", p.ip, os.Getpid(), p.net.Fd()))
	if err == nil {
		err = p.plug()
	}
	if err != nil {
		return err
	}
	return p.net.ip("link set lo up", "link set eth0 up", "address add "+p.ip+"/8 dev eth0")
}

// plug attaches the pod's link to the bridge of the pods.
func (p *pod) plug() error {
	commands := []string{"link set " + p.ip + " master pods"}
	if p.k.isolated.Load() {
		commands = append(commands, "link set "+p.ip+" type bridge_slave isolated on")
	}
	return p.k.hub.ip(commands...)
}
