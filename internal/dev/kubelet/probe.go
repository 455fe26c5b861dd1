//go:build linux

package kubelet

import (
	"bufio"
	"context"
	"fmt"
	"net"
	"net/http"
	"os/exec"
	"strconv"
	"time"

	"veche/internal/sys/sleep"
)

// probe repeats a probe, which may be nil, until the container ends. It passes each new verdict on.
func (p *pod) probe(c *container, spec *probe, verdict func(passes bool)) {
	if spec == nil {
		return
	}
	var successes, failures int64 // in a row
	for wait := spec.InitialDelaySeconds; sleep.For(c.life, seconds(wait)); wait = spec.PeriodSeconds {
		if p.perform(c, &spec.action, seconds(spec.TimeoutSeconds)) {
			successes, failures = successes+1, 0
		} else {
			successes, failures = 0, failures+1
		}
		if successes == 1 || failures == spec.FailureThreshold {
			p.k.Notef("%s passes its probe: %t", p.Metadata.Name, failures == 0)
			verdict(failures == 0)
		}
	}
}

// perform reports whether an action has succeeded in time.
func (p *pod) perform(c *container, a *action, limit time.Duration) bool {
	ctx, cancel := context.WithTimeout(c.life, limit)
	defer cancel()
	switch {
	case a.HTTPGet != nil:
		return p.get(ctx, p.address(a.HTTPGet.Port), a.HTTPGet.Path)
	case a.TCPSocket != nil:
		conn, err := p.k.hub.dial(ctx, "tcp", p.address(a.TCPSocket.Port))
		return err == nil && conn.Close() == nil
	case a.Exec != nil:
		enter := []string{"--target", strconv.Itoa(c.first.Pid), "--net", "--pid", "--mount", "--uts"}
		return exec.CommandContext(ctx, "nsenter", append(enter, p.confined(a.Exec.Command)...)...).Run() == nil
	}
	return a.Sleep != nil && sleep.For(ctx, seconds(a.Sleep.Seconds))
}

func (p *pod) get(ctx context.Context, addr, path string) bool {
	conn, err := p.k.hub.dial(ctx, "tcp", addr)
	if err != nil {
		return false
	}
	defer conn.Close()
	defer context.AfterFunc(ctx, func() { conn.Close() })()
	fmt.Fprintf(conn, "GET %s HTTP/1.1\r\nHost: %s\r\nUser-Agent: kube-probe/1.34\r\nAccept: */*\r\nConnection: close\r\n\r\n", path, addr)
	res, err := http.ReadResponse(bufio.NewReader(conn), nil)
	return err == nil && res.StatusCode < http.StatusBadRequest
}

// address returns that of a port of the pod, given its name or its number.
func (p *pod) address(port any) string {
	for _, named := range p.spec.Ports {
		if port == named.Name {
			port = named.ContainerPort
		}
	}
	return net.JoinHostPort(p.ip, fmt.Sprint(port))
}
