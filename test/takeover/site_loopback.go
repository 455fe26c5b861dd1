package main

import (
	"io"
	"maps"
	"os/exec"
	"slices"
	"strings"

	"veche/internal/dev/beam"
	"veche/internal/dev/loopback"
)

// loopbackSite needs no privileges and no DNS. Its first nodes have a list, and each later one joins those that run.
type loopbackSite struct {
	founders []string
	running  map[int]string
	claims   []io.Closer
}

func newLoopbackSite(founders int) (s *loopbackSite, err error) {
	s = &loopbackSite{founders: make([]string, founders), running: map[int]string{}}
	for i := 0; i < founders && err == nil; i++ {
		s.founders[i], err = s.newAddress()
	}
	return s, err
}

func (s *loopbackSite) newAddress() (string, error) {
	held, claims, err := loopback.HoldPorts(1)
	if err != nil {
		return "", err
	}
	s.claims = append(s.claims, claims[0])
	loopback.Release(held[0])
	return held[0].Addr().String(), nil
}

func (s *loopbackSite) launch(node int, erl func([]string) *exec.Cmd, line func(string)) (f *beam.Family, addr string, err error) {
	flags := []string{"--name=" + nodeName(node)}
	if node < len(s.founders) {
		var list []string
		for i, addr := range s.founders {
			list = append(list, nodeName(i)+"="+addr)
		}
		addr, flags = s.founders[node], append(flags, "--peers="+strings.Join(list, ","))
	} else {
		if addr, err = s.newAddress(); err != nil {
			return nil, "", err
		}
		flags = append(flags, "--listen-peer="+addr, "--join="+strings.Join(slices.Collect(maps.Values(s.running)), ","))
	}
	s.running[node] = addr
	f, err = beam.Launch(erl(flags), line)
	return f, addr, err
}

func (s *loopbackSite) ended(node int) { delete(s.running, node) }

func (s *loopbackSite) close() {
	for _, claim := range s.claims {
		_ = claim.Close() // it only frees a port
	}
}
