package server

import (
	"errors"
	"net"
	"time"

	"veche/internal/protocols/zkapi"
	"veche/internal/protocols/zkauth"
	"veche/internal/service"
	"veche/internal/service/listen"
	"veche/internal/service/monitor"
	"veche/internal/state/zkwire"
	"veche/internal/state/znode"
)

// ZooKeeper configures the port for ZooKeeper's clients.
type ZooKeeper struct {
	// Listener is the port; nil disables it. It needs a Node from FromHost. The server closes it.
	// With Config.Keys it speaks TLS, as the client port does.
	Listener net.Listener
	// Address and TLSAddress are the addresses of Listener without and with TLS, for reports. If both are empty, Listener is asked.
	Address, TLSAddress string
	// TimeoutMin and TimeoutMax limit the session timeouts that are granted; 0 selects 4 s and 40 s.
	TimeoutMin, TimeoutMax time.Duration
	// RequestBytes limits the size of a request, as jute.maxbuffer does. It is from 1 KiB to 31 MiB; 0 selects 1,048,575.
	// The MaxCommandBytes of every member's Raft must be 1 MiB higher.
	RequestBytes int
	// ClientConns, unless it is 0, limits the connections of one address, as maxClientCnxns does.
	ClientConns int
	// Commands are further four-letter commands that anybody may send, such as cons and dump; "*" stands for all.
	Commands []string
	// SuperDigest, unless it is empty, is the digest identity NAME:HASH that passes every ACL.
	SuperDigest string
	// DigestAlgorithm is the hash of digest identities, as Java names it; empty selects SHA-1.
	DigestAlgorithm string
	// SuperUsers of SASL, and the owner of a certificate with SuperSubject, unless that is empty, pass every ACL too.
	SuperUsers   []string
	SuperSubject string
	// Users has the passwords for SASL DIGEST-MD5, by name.
	Users map[string]string
	// RequireAuth serves only clients that have a certificate, a login by SASL, or the password of SuperDigest.
	RequireAuth bool
	// ReapEvery is for how long a container stays at least after its last child has gone; 0 selects a minute.
	ReapEvery time.Duration
}

// connectZooKeeper makes the front end for ZooKeeper's clients, if it has a port. They share the slots and the memory of etcd's.
func (s *Server) connectZooKeeper(panics *service.Panics, clock func() time.Duration) error {
	z := s.cfg.ZooKeeper
	_, served := zkauth.Algorithm(z.DigestAlgorithm)
	switch _, live := s.cfg.Node.(service.LiveNode); {
	case z.Listener == nil:
		return nil
	case !served:
		return errors.New("the digest algorithm for ZooKeeper is not served")
	case !live:
		return errors.New("the port for ZooKeeper needs a Node from FromHost")
	case z.TimeoutMin != 0 && z.TimeoutMin < zkapi.TimeoutFloor, z.TimeoutMax < 0, z.TimeoutMax > zkapi.TimeoutCeiling, z.ReapEvery < 0:
		return errors.New("a time for ZooKeeper is out of range")
	case z.RequestBytes != 0 && z.RequestBytes < zkapi.FrameFloor, z.RequestBytes > zkapi.FrameCeiling, z.ClientConns < 0:
		return errors.New("a limit for ZooKeeper is out of range")
	}
	s.zooKeeperMux = listen.NewMux(s.cfg.Keys.ListenClients(z.Listener), s.slots, listen.HandshakeMax)
	s.zooKeeperMux.Raw, s.zooKeeperMux.Roles = true, z.RequireAuth
	s.zooKeeperMux.SilentMax = z.ClientConns
	plain, secured := s.zooKeeperAddresses()
	s.zooKeeper = zkapi.New(zkapi.Config{
		Settings: zkapi.Settings{TimeoutMin: z.TimeoutMin, TimeoutMax: z.TimeoutMax, FrameMax: z.RequestBytes, ClientConnsMax: z.ClientConns, Logins: z.logins(), Commands: z.Commands, ReapEvery: z.ReapEvery},
		Service:  s.service, Memory: s.memory, Panics: panics, Clock: clock, Running: s.running, Log: s.cfg.Log, Version: s.cfg.Version,
		Address: plain, TLSAddress: secured,
	})
	return nil
}

func (z *ZooKeeper) logins() zkauth.Rules {
	rules := zkauth.Rules{Required: z.RequireAuth, Users: z.Users}
	rules.Algorithm, _ = zkauth.Algorithm(z.DigestAlgorithm) // checked
	for scheme, ids := range map[string][]string{znode.SchemeDigest: {z.SuperDigest}, znode.SchemeSASL: z.SuperUsers, znode.SchemeX509: {z.SuperSubject}} {
		for _, id := range ids {
			if id != "" { // a certificate may have an empty subject
				rules.Supers = append(rules.Supers, zkwire.Identity{Scheme: scheme, ID: id})
			}
		}
	}
	return rules
}

// zooKeeperPort returns nil without the port.
func (s *Server) zooKeeperPort() *monitor.ZooKeeperPort {
	if s.zooKeeper == nil {
		return nil
	}
	z := &s.cfg.ZooKeeper
	port := &monitor.ZooKeeperPort{Required: z.RequireAuth, Counts: s.zooKeeper.Counts, Figures: s.zooKeeper.Figures, Visit: s.service.Visits().Report}
	port.Address, port.TLSAddress = s.zooKeeperAddresses()
	port.Settings = s.zooKeeper.SharedSettings()
	port.Logins = z.RequireAuth || len(z.Users) > 0 || port.TLSAddress != ""
	return port
}

func (s *Server) zooKeeperAddresses() (plain, secured string) {
	switch z := &s.cfg.ZooKeeper; {
	case z.Address != "" || z.TLSAddress != "":
		return z.Address, z.TLSAddress
	case s.cfg.Keys == nil:
		return z.Listener.Addr().String(), ""
	default:
		return "", z.Listener.Addr().String()
	}
}

// warnOfOpenTree logs it once if etcd's port is a way around the logins. Only a leader knows whether users are enabled.
func (s *Server) warnOfOpenTree() {
	for s.monitor.OpenTreeWarning() != "" {
		if _, err := s.service.CurrentAuth(s.running); err == nil {
			if text := s.monitor.OpenTreeWarning(); text != "" {
				s.cfg.Log.Warn(text)
			}
			return
		}
		select {
		case <-time.After(time.Second):
		case <-s.running.Done():
			return
		}
	}
}
