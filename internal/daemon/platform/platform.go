// Package platform is what a server or a steward is given of its machine: network, clock, disk and memory.
//
// The program leaves all of them to the kernel. Package testbed gives each member its own, so that many run in
// one process and in virtual time. A part takes what it needs when it starts, so no request passes through here.
package platform

import (
	"cmp"
	"context"
	"net"
	"os"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"veche/internal/state/values/engine"
	"veche/internal/sys/lookup"
	"veche/internal/sys/network"
	"veche/raft"
	"veche/wal"
)

// A Platform replaces parts of the real machine. The zero value of a field replaces nothing.
type Platform struct {
	Network network.Network
	// Open has the ports that the process has opened beforehand, by their addresses.
	Open map[string]func() net.Listener
	// Names are the settings for DNS of an ephemeral candidate, and of a client of PostgreSQL.
	Names lookup.Files
	// Account replaces the variables and files that Kubernetes provides to a pod.
	Account *Account
	// AccountDir replaces only the directory of the real pod's account.
	AccountDir string
	// Clock returns the time since some moment. Elections, leases and sessions are measured on it. Timers stay Go's.
	Clock func() time.Duration
	// Log and Values are the file systems of the log and of the large values. Values also tells the free space.
	// Both must lead to the real files, which other code reads through package os.
	Log    wal.FS
	Values vfs.FS
	// Memory is the limit of a member that shares its process. Such a member leaves the garbage collector alone.
	Memory int64
	// Machine is the same for all processes that fail with one machine.
	Machine string
	// Applied is host.Config.Reached. The state machine takes as long as it does.
	Applied func(raft.Index, raft.Term, bool)
}

// An Account is how a pod reaches the API server of Kubernetes.
type Account struct {
	Host, Port string // empty outside a pod
	Dir        string // has the files token, ca.crt and namespace
}

// Kubernetes returns the account of the pod in which the process runs.
func (p *Platform) Kubernetes() Account {
	if p.Account != nil {
		return *p.Account
	}
	dir := cmp.Or(p.AccountDir, "/var/run/secrets/kubernetes.io/serviceaccount")
	return Account{os.Getenv("KUBERNETES_SERVICE_HOST"), os.Getenv("KUBERNETES_SERVICE_PORT"), dir}
}

// Dial returns the function that connects, or nil for the kernel's network.
func (p *Platform) Dial() network.DialFunc {
	if p.Network == nil {
		return nil
	}
	return p.Network.Dialer(0)
}

// Context returns a context in which network.Dial uses the platform's network.
func (p *Platform) Context(ctx context.Context) context.Context {
	return network.WithDial(ctx, p.Dial())
}

// Listen opens a port. On the kernel's network it calls kernel for that.
func (p *Platform) Listen(addr string, kernel func(addr string) (net.Listener, error)) (net.Listener, error) {
	if open := p.Open[addr]; open != nil {
		return open(), nil
	}
	if p.Network == nil {
		return kernel(addr)
	}
	return p.Network.Listen(addr)
}

// Port returns the listener for a transport, which then dials on the platform's network.
func (p *Platform) Port(l net.Listener) net.Listener {
	if p.Network == nil {
		return l
	}
	return network.Port{Listener: l, Network: p.Network}
}

// InterfaceAddrs returns the addresses of the machine.
func (p *Platform) InterfaceAddrs() ([]net.Addr, error) {
	if p.Network == nil {
		return net.InterfaceAddrs()
	}
	return p.Network.InterfaceAddrs()
}

// MachineID returns what tells this machine from others, or "". On Linux that is the boot id, which containers share with their kernel.
func (p *Platform) MachineID() string {
	if p.Machine != "" {
		return p.Machine
	}
	if id, err := os.ReadFile("/proc/sys/kernel/random/boot_id"); err == nil && len(id) > 0 {
		return string(id)
	}
	name, _ := os.Hostname() // it is empty after an error
	return name
}

// LogFS returns the file system of the log.
func (p *Platform) LogFS() wal.FS { return cmp.Or(p.Log, wal.OS()) }

// Space returns the free and the total bytes of a directory's volume, or zeros if they are not known.
func (p *Platform) Space(dir string) (free, total int64) {
	return engine.SpaceOn(cmp.Or(p.Values, vfs.Default), dir)
}
