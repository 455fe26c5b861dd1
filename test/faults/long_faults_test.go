//go:build faults && linux

package faults

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// longFill is how many writes of fillValue are more than smallLog takes.
const longFill = 60

// longFaults are what may happen in a long run. One that would leave no majority returns
// nil. A member that is out serves again once the trouble has ended.
var longFaults = []struct {
	name  string
	rare  bool // it ends all others
	begin func(l *long) (*trouble, error)
}{
	{"leader killed", false, leaderDies},
	{"minority killed", false, minorityDies},
	{"majority killed", true, func(l *long) (*trouble, error) { return l.fall(l.size()/2 + 1) }},
	{"all killed", true, func(l *long) (*trouble, error) { return l.fall(l.size()) }},
	{"restarted", false, restarts},
	{"paused", false, pauses},
	{"cut off", false, func(l *long) (*trouble, error) { return l.cut(true, true) }},
	{"hears nobody", false, func(l *long) (*trouble, error) { return l.cut(true, false) }},
	{"heard by nobody", false, func(l *long) (*trouble, error) { return l.cut(false, true) }},
	{"loss and delay", false, suffers},
	{"disk full", false, diskFills},
	{"disk stalls", false, diskStalls},
	{"heavy writes", false, heavyWrites},
	{"leader told to hand over", false, handsOver},
	{"member joins", false, joins},
	{"member removed", false, removed},
	{"member replaced by another", false, replaced},
	{"disk lost, member replaced", false, diskLost},
}

// dead is the trouble of servers that do not run until it ends.
func (l *long) dead(members ...int) *trouble {
	return &trouble{out: members, end: func() (err error) {
		for _, i := range members {
			err = errors.Join(err, l.start(i))
		}
		return err
	}}
}

func leaderDies(l *long) (*trouble, error) {
	if l.room() < 1 {
		return nil, nil
	}
	leader, _, err := l.awaitLeader(l.out()...)
	if err != nil {
		return nil, err
	}
	l.nodes[leader].kill()
	return l.dead(leader), nil
}

func minorityDies(l *long) (*trouble, error) {
	victims := l.draw(l.room())
	for _, i := range victims {
		l.nodes[i].kill()
	}
	if len(victims) == 0 {
		return nil, nil
	}
	return l.dead(victims...), nil
}

// fall kills so many members that no majority is left, and starts them again.
func (l *long) fall(n int) (*trouble, error) {
	if err := l.endTroubles(true); err != nil {
		return nil, err
	}
	victims := l.everyone()
	l.rng.Shuffle(len(victims), func(i, j int) { victims[i], victims[j] = victims[j], victims[i] })
	for _, i := range victims[:n] {
		l.nodes[i].signal(syscall.SIGKILL, true)
	}
	for _, i := range victims[:n] {
		l.nodes[i].kill()
	}
	if err := l.hold(l.some(betweenMax)); err != nil {
		return nil, err
	}
	return &trouble{from: time.Now()}, l.startAll()
}

func restarts(l *long) (*trouble, error) {
	victims := l.draw(1)
	if victims == nil {
		return nil, nil
	}
	p := l.nodes[victims[0]].signal(syscall.SIGTERM, true)
	<-p.Done
	if p.Err != nil {
		return nil, fmt.Errorf("%s left with %w", l.nodes[victims[0]].name, p.Err)
	}
	return l.dead(victims...), nil
}

func pauses(l *long) (*trouble, error) {
	victims := l.draw(1)
	if victims == nil {
		return nil, nil
	}
	l.nodes[victims[0]].signal(syscall.SIGSTOP, false)
	return &trouble{out: victims, end: func() error {
		l.nodes[victims[0]].signal(syscall.SIGCONT, false)
		return nil
	}}, nil
}

// all are the numbers of all machines but some.
func (l *long) all(but ...int) (all []int) {
	for i := range l.nodes {
		if !slices.Contains(but, i) {
			all = append(all, i)
		}
	}
	return all
}

// cut keeps a member from hearing the others, from being heard, or both.
func (l *long) cut(hear, heard bool) (*trouble, error) {
	victims := l.draw(1)
	if victims == nil {
		return nil, nil
	}
	return &trouble{out: victims, links: func() {
		if hear {
			l.oneWay(l.all(victims...), victims, link{cut: true})
		}
		if heard {
			l.oneWay(victims, l.all(victims...), link{cut: true})
		}
	}}, nil
}

// suffers makes all links bad.
func suffers(l *long) (*trouble, error) {
	bad := link{loss: l.rng.Float64() / 20, delay: l.some(10 * time.Millisecond), jitter: l.some(5 * time.Millisecond)}
	return &trouble{links: func() { l.oneWay(l.all(), l.all(), bad) }}, nil
}

// diskFills lets something else take all that is left of a member's disk. The member may
// end, or go on as long as its log finds room.
func diskFills(l *long) (*trouble, error) {
	victims := l.draw(1)
	if victims == nil {
		return nil, nil
	}
	x := l.nodes[victims[0]]
	name := filepath.Join(x.dir, "something else")
	if err := x.do(func() error { return fill(name) }); err != nil {
		return nil, err
	}
	x.mu.Lock()
	x.asked = true
	p := x.proc
	x.mu.Unlock()
	others := l.everyone(append(l.out(), victims...)...)
	value := strings.Repeat("full", fillValue/4)
	for n := range longFill {
		l.clients.put(others[n%len(others)], "fill/"+strconv.Itoa(n%8), value) // its outcome does not matter
	}
	return &trouble{out: victims, end: func() error {
		l.nodes[victims[0]].signal(syscall.SIGTERM, true)
		<-p.Done
		if words := x.tail(3); p.Err != nil && !strings.Contains(words, "the disk is full: free space on") {
			return fmt.Errorf("%s ended without saying that its disk is full: %w: %s", x.name, p.Err, words)
		}
		return errors.Join(x.do(func() error { return os.Remove(name) }), l.start(victims[0]))
	}}, nil
}

// fill makes a file that leaves no block of its file system free.
func fill(name string) error {
	f, err := os.Create(name)
	if err != nil {
		return err
	}
	defer f.Close()
	size := int64(0)
	for part := int64(longDisk); part >= 4096; {
		switch err := unix.Fallocate(int(f.Fd()), 0, size, part); {
		case errors.Is(err, unix.ENOSPC):
			part /= 2
		case err != nil:
			return fmt.Errorf("fill a disk: %w", err)
		default:
			size += part
		}
	}
	return nil
}

func diskStalls(l *long) (*trouble, error) {
	victims := l.draw(1)
	if victims == nil {
		return nil, nil
	}
	x := l.nodes[victims[0]]
	endInsurance, err := x.insure(settleMax)
	if err != nil {
		return nil, err
	}
	if err := x.stall(ioctlFreeze); err != nil {
		endInsurance()
		return nil, fmt.Errorf("stall the disk of %s: %w", x.name, err)
	}
	return &trouble{out: victims, end: func() error {
		defer endInsurance()
		return x.stall(ioctlThaw)
	}}, nil
}

func heavyWrites(l *long) (*trouble, error) {
	leader, _, err := l.awaitLeader(l.out()...)
	if err != nil {
		return nil, err
	}
	end, err := l.load(leader, l.well())
	if err != nil {
		return nil, err
	}
	time.AfterFunc(l.some(troubleMax), end) // who comes back must be able to catch up
	return &trouble{end: func() error { end(); return nil }}, nil
}

func handsOver(l *long) (*trouble, error) {
	return &trouble{}, l.transfer("--endpoints", l.endpoints(l.well()...))
}

// spare returns a machine that is no member, -1 if there is none.
func (l *long) spare() int { return slices.IndexFunc(l.all(), l.isAway) }

// wipe empties the disk of a server that does not run.
func (x *node) wipe() error {
	return x.do(func() error {
		files, err := os.ReadDir(x.dir)
		for _, f := range files {
			err = errors.Join(err, os.RemoveAll(filepath.Join(x.dir, f.Name())))
		}
		return err
	})
}

// join starts a server with an empty disk and waits until it votes.
func (l *long) join(i int) (*trouble, error) {
	l.seeds = l.endpoints(l.everyone(append(l.out(), i)...)...)
	if err := l.start(i); err != nil {
		return nil, err
	}
	if _, err := l.voter(i); err != nil {
		return nil, err
	}
	l.setAway(i, false)
	_, err := l.clients.awaitAck(time.Now(), i)
	return &trouble{}, err
}

func joins(l *long) (*trouble, error) {
	fresh := l.spare()
	if fresh < 0 || l.size() >= longFounders { // one stays to replace others
		return nil, nil
	}
	return l.join(fresh)
}

func removed(l *long) (*trouble, error) {
	victims := l.draw(1)
	if victims == nil || l.size() <= 3 {
		return nil, nil
	}
	x := l.nodes[victims[0]]
	if code, said := l.change("member", "remove", x.name, "--endpoints", l.endpoints(l.well()...)); code != 0 {
		return nil, fmt.Errorf("veche member remove ended with %d: %s", code, said)
	}
	return &trouble{}, errors.Join(l.gone(victims[0]), x.wipe())
}

func replaced(l *long) (*trouble, error) {
	fresh, victims := l.spare(), l.draw(1)
	if fresh < 0 || victims == nil {
		return nil, nil
	}
	stay := l.everyone(append(l.out(), victims...)...)
	l.seeds = l.endpoints(stay...)
	if _, err := l.replace(victims[0], fresh, stay); err != nil {
		return nil, err
	}
	return &trouble{}, l.nodes[victims[0]].wipe()
}

// diskLost has a member begin anew with an empty disk, in its own place.
func diskLost(l *long) (*trouble, error) {
	victims := l.draw(1)
	if victims == nil {
		return nil, nil
	}
	x := l.nodes[victims[0]]
	l.nodes[victims[0]].kill()
	stay := l.everyone(append(l.out(), victims...)...)
	if code, said := l.change("member", "replace", x.name, "--detach", "--endpoints", l.endpoints(stay...)); code != 0 {
		return nil, fmt.Errorf("veche member replace ended with %d: %s", code, said)
	}
	if err := x.wipe(); err != nil {
		return nil, err
	}
	return l.join(victims[0])
}
