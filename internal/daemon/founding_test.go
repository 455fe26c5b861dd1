package daemon

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"veche/host"
	"veche/internal/daemon/config"
	"veche/internal/daemon/datadir"
	"veche/internal/dev/testenv"
	"veche/internal/service/memory"
	"veche/raft"
	"veche/wal"
)

// Goal: each command line begins on each disk as testdata/founding.txt says, which also explains the words.
// Method: run the steps of a start that bear on founding, and then dial the server as another cluster would.
func TestFounding_EveryCommandOnEveryDisk(t *testing.T) {
	table, err := os.ReadFile("testdata/founding.txt")
	testenv.Check(t, err)
	b := newBeginnings(t)
	var head []string
	for line := range strings.Lines(string(table)) {
		switch row := strings.Fields(line); {
		case len(row) == 0 || row[0] == "#":
		case row[0] == "UNCLAIMED" || row[0] == "CLAIMED":
			head = row
		default:
			for k := 1; k < len(head); k++ {
				if got := b.outcome(row[0], head[k], head[0] == "CLAIMED"); got != row[k] {
					t.Errorf("%s %s on %s: got %s, want %s", head[0], row[0], head[k], got, row[k])
				}
			}
		}
	}
}

// beginnings starts n1 again and again. Its log is in memory, so its directory has only the identity and the claim.
type beginnings struct {
	t            *testing.T
	peers        []config.Peer
	id           wal.Identity
	empty, known string // directories
	invitation   Origin // what a cluster answers to a newcomer
}

func newBeginnings(t *testing.T) *beginnings {
	b := &beginnings{t: t, empty: t.TempDir(), known: t.TempDir()}
	for _, name := range []string{"n1", "n2", "n3"} {
		b.peers = append(b.peers, config.Peer{Name: name, Addr: "unix://" + filepath.Join(b.empty, name)})
	}
	b.id = wal.Identity{Member: b.peers[0].FounderID(), Name: "n1"}
	b.invitation = Origin{id: b.id, initial: config.Founders(b.peers), cluster: raft.ClusterID{1}}
	testenv.Check(t, b.open(wal.OS(), b.known).Close())
	return b
}

func (b *beginnings) open(fs wal.FS, dir string) *wal.Log {
	l, err := wal.Open(fs, dir, b.id, wal.Options{SegmentBytes: 16 << 10, Random: datadir.Random64})
	testenv.Check(b.t, err)
	return l
}

// setup returns the setup for the name of a row.
func (b *beginnings) setup(command, dir string) *Setup {
	has := func(word string) bool { return strings.Contains(command, word) }
	c := &config.Config{Name: "n1", DataDir: dir, ListenPeer: b.peers[0].Addr, Found: has("found"), Embedded: has("elect") || has("seat")}
	c.FoundsAlone = has("etcd")
	switch {
	case has("join"):
		c.Join, c.Seeds = b.peers[1].Addr, []string{b.peers[1].Addr}
	case has("1"):
		c.InitialCluster, c.Peers = "n1", b.peers[:1]
	case has("3"):
		c.InitialCluster, c.Peers = "n1,n2,n3", b.peers
	}
	if has("existing") {
		c.ClusterState = "existing"
	}
	if !has("seat") {
		return NewSetup(c)
	}
	seat := Assignment{ID: b.id.Member, Config: config.Founders(c.Peers)}
	if has("invited") {
		seat.Cluster = b.invitation.cluster
	}
	c.InitialCluster, c.Peers, c.Ephemeral = "", nil, &config.Ephemeral{}
	s := NewSetup(c)
	s.Assigned = &seat
	return s
}

// log returns the log for the name of a column.
func (b *beginnings) log(disk string) *wal.Log {
	fs := wal.NewMemFS()
	l := b.open(fs, "data")
	if disk == "empty" || disk == "named" {
		return l
	}
	own, _ := raft.FoundAlone(raft.Member{ID: b.id.Member, Incarnation: l.Incarnation()}, 1, nil)
	state, size := disk[:len(disk)-1], disk[len(disk)-1]-'0'
	hard := map[string]raft.HardState{
		"listed":  {},
		"pledged": {Standing: raft.Pledged, Cluster: raft.ClusterID{2}},
		"joining": {Cluster: b.invitation.cluster},
		"member":  {Standing: raft.Admitted, Cluster: b.invitation.cluster, Term: 1},
		"own":     own,
	}[state]
	if disk == "pledged1" {
		hard.Cluster = own.Cluster
	}
	write := raft.Write{HardChanged: true, Hard: hard, Cut: &raft.Base{Config: config.Founders(b.peers[:size])}}
	testenv.Check(b.t, errors.Join(l.Append([]wal.Record{{Group: datadir.Group, Write: write}}), l.Sync(), l.Close()))
	return b.open(fs, "data")
}

// outcome returns a cell of the table.
func (b *beginnings) outcome(command, disk string, claimed bool) string {
	dir := b.known
	if disk == "empty" {
		dir = b.empty
	}
	claim := filepath.Join(dir, datadir.ClaimedName)
	defer os.Remove(claim)
	if claimed {
		testenv.Check(b.t, os.WriteFile(claim, nil, 0o600))
	}
	var logged strings.Builder
	m := &Member{cfg: b.setup(command, dir), Log: slog.New(slog.NewTextHandler(&logged, nil)), wal: b.log(disk),
		Self: b.id.Member}
	m.extension = noExtension{}
	defer m.wal.Close()
	core, asked, err := b.decide(m)
	if err != nil {
		for word, text := range map[string]string{"sought": errSought.Error(), "second": errSecond.Error(), "exists": "already exists", "unlisted": "is not in the initial cluster"} {
			if strings.Contains(err.Error(), text) {
				return word
			}
		}
		return err.Error()
	}
	letters := letterIf(asked, "J") + letterIf(core.Found, "F") + letterIf(core.Found && core.FoundingRest > 0, "L") +
		letterIf(strings.Contains(logged.String(), "names no other server"), "W") + letterIf(strings.Contains(logged.String(), ", and ignores "), "H") +
		letterIf(datadir.Exists(claim), "K")
	return cmp.Or(letters+b.dial(m, core), "-")
}

func letterIf(holds bool, letter string) string {
	if holds {
		return letter
	}
	return ""
}

// decide runs the steps before the host starts, and reports whether the server has asked a cluster to take it.
func (b *beginnings) decide(m *Member) (core raft.Config, asked bool, err error) {
	c, disk := m.cfg, m.wal.Restored(datadir.Group)
	if err := c.checkClaimed(); err != nil {
		return core, false, err
	}
	ended, cancel := context.WithCancel(b.t.Context())
	cancel()
	o, err := c.whoAmI(ended, func(context.Context) (*Origin, error) { asked = true; return new(b.invitation), nil })
	if err != nil {
		return core, asked, err
	}
	if c.rejoin(ended, o, m.wal, slog.New(slog.DiscardHandler)) != nil { // it has tried to ask
		asked, o.initial, o.cluster = true, b.invitation.initial, b.invitation.cluster
	}
	err = c.decideFounding(o, &disk, m.own(), m.Log)
	return c.raft(o, &disk), asked, err
}

// dial starts a host that founds nothing, and returns the letters for what the running server does.
func (b *beginnings) dial(m *Member, core raft.Config) string {
	var err error
	m.Host, err = host.Start(host.Config{
		Raft: raft.Config{Self: core.Self, Initial: b.invitation.initial.Clone(), Cluster: core.Cluster}, Log: m.wal, Logger: slog.New(slog.DiscardHandler),
		StateMachine: newMachine(memory.Limit{}, &raft.Restored{}),
		Network:      func(host.Receiver) (host.Network, error) { return deadNetwork{}, nil },
	})
	testenv.Check(b.t, err)
	m.dialable.Store(m.Host)
	m.cfg.dialed(m.Host)
	m.DialedByAnother()
	err = m.Host.Stop(b.t.Context())
	sought, second := errors.Is(err, errSought), strings.Contains(fmt.Sprint(err), errSecond.Error())
	if !sought && !second {
		testenv.Check(b.t, err)
	}
	return letterIf(sought, "S") + letterIf(second, "G") + letterIf(m.cfg.Mode().Opens(), "O")
}

// deadNetwork loses all messages.
type deadNetwork struct{}

func (deadNetwork) Send([]raft.Message)         {}
func (deadNetwork) SetCluster(raft.ClusterID)   {}
func (deadNetwork) SetPeer(raft.NodeID, string) {}
func (deadNetwork) RemovePeer(raft.NodeID)      {}
func (deadNetwork) Close() error                { return nil }
