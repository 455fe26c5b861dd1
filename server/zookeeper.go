package server

import (
	"errors"
	"net"
	"time"

	"veche/internal/listen"
	"veche/internal/monitor"
	"veche/internal/service"
	"veche/internal/zkapi"
)

// ZooKeeper configures the port for ZooKeeper's clients.
type ZooKeeper struct {
	// Listener is the port; nil disables it. It needs a Node from FromHost. The server closes it.
	Listener net.Listener
	// TimeoutMin and TimeoutMax limit the session timeouts that are granted; 0 selects 2 s and 40 s.
	TimeoutMin, TimeoutMax time.Duration
	// SuperDigest, unless it is empty, is the digest identity NAME:HASH that passes every ACL.
	SuperDigest string
	// ReapEvery is for how long a container stays at least after its last child has gone; 0 selects a minute.
	ReapEvery time.Duration
}

// connectZooKeeper makes the front end for ZooKeeper's clients, if it has a port. They share the slots and the memory of etcd's.
func (s *Server) connectZooKeeper(panics *service.Panics) error {
	z := s.cfg.ZooKeeper
	switch _, live := s.cfg.Node.(service.LiveNode); {
	case z.Listener == nil:
		return nil
	case !live:
		return errors.New("the port for ZooKeeper needs a Node from FromHost")
	case z.TimeoutMin != 0 && z.TimeoutMin < zkapi.TimeoutFloor, z.TimeoutMax < 0, z.TimeoutMax > zkapi.TimeoutCeiling, z.ReapEvery < 0:
		return errors.New("a time for ZooKeeper is out of range")
	}
	s.zooKeeperMux = listen.NewMux(z.Listener, s.slots, listen.HandshakeMax)
	s.zooKeeperMux.Raw = true
	s.zooKeeper = zkapi.New(zkapi.Config{
		Settings: zkapi.Settings{TimeoutMin: z.TimeoutMin, TimeoutMax: z.TimeoutMax, SuperDigest: z.SuperDigest, ReapEvery: z.ReapEvery},
		Service:  s.service, Memory: s.memory, Panics: panics, Running: s.running, Log: s.cfg.Log, Version: s.cfg.Version,
	})
	return nil
}

// zooKeeperPort returns nil without the port.
func (s *Server) zooKeeperPort() monitor.ZooKeeperPort {
	if s.zooKeeper == nil {
		return nil
	}
	return func() (address string, connections, watches int) {
		connections, watches = s.zooKeeper.Counts()
		return s.cfg.ZooKeeper.Listener.Addr().String(), connections, watches
	}
}
