package main

import (
	"context"
	"encoding/binary"
	"errors"
	"io"
	"os"
	"path/filepath"
	"sync/atomic"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"
	wal "github.com/hashicorp/raft-wal"

	"veche"
)

// replica is one member of a cluster, of either library.
type replica interface {
	propose(command []byte) error // returns once the command is applied
	leads() bool
}

// libraries has the function that opens a member, for each name in the table. Its state machine is disk, or c if
// that is nil.
var libraries = map[string]func(m settings, c *counter, disk *diskMachine) (replica, error){
	nameVeche:         openVeche,
	nameHashicorp:     openHashicorp,
	nameHashicorp1024: openHashicorp,
	nameAlone:         func(settings, *counter, *diskMachine) (replica, error) { return nil, nil },
}

const (
	nameVeche         = "veche"
	nameHashicorp     = "hashicorp/raft"
	nameHashicorp1024 = "hashicorp/raft 1024" // with that MaxAppendEntries, in place of 64
	nameAlone         = "without Raft"        // three stores, with batches as large as the number of proposers

	nameCounter = "counter" // the workload in memory
)

// counter counts commands. It is the state machine of both libraries.
type counter struct{ n atomic.Uint64 }

func (c *counter) snapshot() func(io.Writer) error {
	n := c.n.Load()
	return func(w io.Writer) error { return binary.Write(w, binary.LittleEndian, n) }
}

func (c *counter) restore(r io.Reader) error {
	var n uint64
	err := binary.Read(r, binary.LittleEndian, &n)
	if err == nil {
		c.n.Store(n)
	}
	return err
}

type vecheMachine struct{ *counter }

func (m vecheMachine) Apply(veche.Entry) (any, error)  { m.n.Add(1); return nil, nil }
func (m vecheMachine) Snapshot() func(io.Writer) error { return m.snapshot() }
func (m vecheMachine) Restore(r io.Reader) error       { return m.restore(r) }

type vecheReplica struct {
	*veche.Node
	name string
}

func openVeche(m settings, c *counter, disk *diskMachine) (replica, error) {
	var sm veche.StateMachine = vecheMachine{c}
	if disk != nil {
		sm = vecheDiskMachine{disk}
	}
	n, err := veche.Open(m.Dir, m.Name, m.Peers, sm, veche.Config{})
	return vecheReplica{n, m.Name}, err
}

func (r vecheReplica) leads() bool { return r.Leader() == r.name }

func (r vecheReplica) propose(command []byte) error {
	_, err := r.Propose(context.Background(), command)
	return err
}

type hashicorpMachine struct{ *counter }

func (m hashicorpMachine) Apply(*raft.Log) any                 { m.n.Add(1); return nil }
func (m hashicorpMachine) Snapshot() (raft.FSMSnapshot, error) { return capture(m.snapshot()), nil }
func (m hashicorpMachine) Restore(r io.ReadCloser) error       { return m.restore(r) }

type capture func(io.Writer) error

func (write capture) Persist(s raft.SnapshotSink) error {
	if err := write(s); err != nil {
		return errors.Join(err, s.Cancel())
	}
	return s.Close()
}

func (capture) Release() {}

type hashicorpReplica struct{ *raft.Raft }

// openHashicorp opens a member with the settings of raft.DefaultConfig, and beyond them those
// of HashiCorp's Vault and Consul: commands enter the log in batches, and the latest entries are cached.
func openHashicorp(m settings, c *counter, disk *diskMachine) (replica, error) {
	logger := hclog.New(&hclog.LoggerOptions{Level: hclog.Info, Output: os.Stderr})
	cfg := raft.DefaultConfig()
	cfg.LocalID, cfg.Logger, cfg.BatchApplyCh = raft.ServerID(m.Name), logger, true
	var fsm raft.FSM = hashicorpMachine{c}
	cached := 512
	if disk != nil {
		fsm, cached = hashicorpDiskMachine{disk}, 4096 // a follower that waits for its store needs older entries
	}
	if m.Library == nameHashicorp1024 {
		cfg.MaxAppendEntries = 1024
	}
	dir := filepath.Join(m.Dir, "wal")
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return nil, err
	}
	files, err := wal.Open(dir, wal.WithLogger(logger))
	if err != nil {
		return nil, err
	}
	log, err := raft.NewLogCache(cached, files)
	if err != nil {
		return nil, err
	}
	snapshots, err := raft.NewFileSnapshotStoreWithLogger(m.Dir, 2, logger)
	if err != nil {
		return nil, err
	}
	network, err := raft.NewTCPTransportWithLogger(m.Peers[m.Name], nil, 3, 10*time.Second, logger)
	if err != nil {
		return nil, err
	}
	var all raft.Configuration
	for name, address := range m.Peers {
		all.Servers = append(all.Servers, raft.Server{ID: raft.ServerID(name), Address: raft.ServerAddress(address)})
	}
	err = raft.BootstrapCluster(cfg, log, files, snapshots, network, all)
	if err != nil && err != raft.ErrCantBootstrap {
		return nil, err // ErrCantBootstrap: it was started before
	}
	r, err := raft.NewRaft(cfg, fsm, log, files, snapshots, network)
	return hashicorpReplica{r}, err
}

func (r hashicorpReplica) leads() bool                  { return r.State() == raft.Leader }
func (r hashicorpReplica) propose(command []byte) error { return r.Apply(command, 0).Error() }
