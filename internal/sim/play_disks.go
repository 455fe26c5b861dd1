package sim

import (
	"slices"
	"strings"

	"veche/raft"
	"veche/wal"
)

// The commands of stories that need an operator's mistake or a disk that lies:
//
//	config S1 S2: S1 S2 S3   before the start: the configured members of S1 and S2
//	copy-disk S2             saves a copy of S2's disk, as it would be after a power cut now
//	put-back S2              S2 loses power and gets the copy: all that its disk has
//	                         confirmed since then is lost
//	recover S5               S5, which is down, becomes a cluster of its own with its
//	                         log, as by veche recover

// diskCopy is a copy of a disk, and what it holds.
type diskCopy struct {
	disk    *wal.MemFS
	image   image
	pending []note // writes that the disk may have, although no sync has confirmed them
	values  nodeValues
}

// diskCommand handles the commands of this file, of play_reads.go and of play_deaths.go.
func (p *Player) diskCommand(words []string) error {
	args := words[1:]
	switch words[0] {
	case "copy-disk":
		return p.each(args, func(i int) error { p.world.copyDisk(i); return nil })
	case "put-back":
		return p.eachIf(args, func(i int) error {
			if p.world.nodes[i].kept == nil {
				return p.wrong("there is no copy of the disk of " + name(i) + "; make one with copy-disk " + name(i))
			}
			return nil
		}, p.world.putBack)
	case "recover":
		return p.one(args, p.recoverAlone)
	case "close":
		return p.eachIf(args, p.running, p.world.closeAll)
	case "false-death":
		return p.falseDeath(args)
	case "clock":
		return p.clock(args)
	case "get-local", "get-unchecked":
		return p.bareRead(words)
	case "luck": // see luck.go
		return p.luck(args)
	}
	return p.wrong("there is no command " + words[0])
}

// config takes "S1 S2: S1 S2 S3".
func (p *Player) config(args []string) error {
	const usage = "config takes servers, a colon, and their configured members: config S1 S2: S1 S2 S3"
	who, whom, found := strings.Cut(strings.Join(args, " "), ":")
	if !found {
		return p.wrong(usage)
	}
	var sets [2]nodeSet
	for k, side := range [2]string{who, whom} {
		for _, word := range strings.Fields(side) {
			i, err := p.node(word)
			if err != nil {
				return err
			}
			sets[k] |= 1 << i
		}
	}
	if sets[0] == 0 || sets[1] == 0 {
		return p.wrong(usage)
	}
	for i := range p.opt.Nodes {
		if sets[0].has(i) {
			p.members[i] = sets[1]
		}
	}
	return nil
}

// configure sets the configured members of a node that has not started.
func (w *World) configure(i int, members nodeSet) {
	c := raft.Configuration{}
	for k := range w.initial.Members {
		if members.has(k) {
			c.Members = append(c.Members, w.initial.Members[k])
			c.Voters = append(c.Voters, w.initial.Voters[k])
		}
	}
	w.nodes[i].initial = c
	w.witness.mem[i], w.witness.disk[i] = newImage(&c), newImage(&c)
}

// copyDisk saves what the node's disk would hold after a power cut now.
func (w *World) copyDisk(i int) {
	n := &w.nodes[i]
	disk := n.disk.Clone()
	disk.Fail = n.disk.Fail
	disk.Crash(nil)
	n.kept = &diskCopy{disk, w.witness.disk[i].clone(), slices.Clone(w.witness.pending[i]), n.values.clone()}
}

// putBack replaces the node's disk by the copy, as if it had confirmed what it never wrote.
func (w *World) putBack(i int) {
	w.PowerCut(i)
	w.forget(i)
}

// forget gives a server that is down the copy of its disk. The witness treats what is lost
// as if the node had never done it: otherwise it would blame the node instead of what
// follows from the lie.
func (w *World) forget(i int) {
	n, m := &w.nodes[i], w.witness
	w.fault(name(i) + " gets an old copy of its disk")
	n.faults.torn, n.faults.batches, n.forgot = false, map[string]batch{}, m.disk[i].last()
	n.disk, n.kept = n.kept.disk, &diskCopy{n.kept.disk.Clone(), n.kept.image, n.kept.pending, n.kept.values}
	n.kept.disk.Fail = n.disk.Fail
	if weather {
		n.disk.SetSpace(0)
		n.values = n.kept.values.clone()
	}
	m.remember(i, m.disk[i])
	m.mem[i], m.disk[i], m.pending[i] = n.kept.image.clone(), n.kept.image.clone(), slices.Clone(n.kept.pending)
	for v := range m.votes { // only deletes, so the order does not matter
		if v.node == n.id && v.term > m.disk[i].hard.Term {
			delete(m.votes, v)
		}
	}
}

// recoverAlone recovers a survivor. The witness still expects what it lacks, since a story
// shows that it is lost.
func (p *Player) recoverAlone(i int) error {
	n := &p.world.nodes[i]
	if n.up || p.world.witness.disk[i].last() == 0 || n.part != partIn {
		return p.wrong("recover takes a server that is down and has a log")
	}
	if err := p.world.recoverDisk(i, 1); err != nil {
		return p.wrong(name(i) + " cannot be recovered: " + err.Error())
	}
	return nil
}
