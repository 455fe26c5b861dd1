//go:build faults && linux

package faults

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"time"
)

var valuesOnDisk = []string{"--values-in-memory", "1", "--snapshot-bytes", "1MiB"}

// filledDisk lets another file take all space from the values of a follower. They have a disk of their own, or the
// cluster would refuse puts in time. It must stop with a clear error, also at a start, and have all data once the file is gone.
func filledDisk(s *stage) error {
	leader, _, err := s.awaitLeader()
	if err != nil {
		return err
	}
	victim := s.everyone(leader)[0]
	x := s.nodes[victim]
	folder := filepath.Join(x.dir, "values")
	if err := s.moveDisk(victim, func() error { return errors.Join(os.Mkdir(folder, 0o700), x.tmpfs(folder, smallDisk)) }); err != nil {
		return err
	}
	written := 0
	write := func() {
		_, _ = s.clients.put(leader, "fill/"+strconv.Itoa(written%64), strings.Repeat(fmt.Sprintf("%8d", written), fillValue/8)) // the members are compared later
		written++
	}
	if err := await("the follower has flushed values", settleMax, func() (flushed bool) {
		write()
		_ = x.do(func() error {
			names, err := filepath.Glob(filepath.Join(folder, "marker.flushed.*"))
			flushed = len(names) > 0
			return err
		})
		return flushed
	}); err != nil {
		return err
	}
	x.mu.Lock()
	p := x.proc
	x.asked = true
	x.mu.Unlock()
	other := filepath.Join(folder, "other")
	fill := func() error { return x.do(func() error { return fillDisk(other) }) }
	if err := await("the follower stops", settleMax, func() bool {
		err = fill() // again, since the server removes files
		write()
		return err != nil || p.Ended()
	}); err != nil {
		return err
	}
	for start := range 2 {
		if start > 0 {
			err = errors.Join(fill(), s.start(victim))
		}
		if err != nil {
			return err
		}
		words, err := s.nodes[victim].expectEnd(settleMax)
		if err != nil || !strings.Contains(lastLine(words), "the disk is full: free space on") {
			return fmt.Errorf("%s did not say that its disk is full: %v %s", x.name, err, words)
		}
		s.note = "it said: " + lastLine(words)
	}
	if err := errors.Join(x.do(func() error { return os.Remove(other) }), s.start(victim)); err != nil {
		return err
	}
	_, err = s.clients.awaitAck(time.Now(), victim)
	return err
}

// fillDisk appends to a file until the disk is full.
func fillDisk(name string) error {
	f, err := os.OpenFile(name, os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600)
	if err != nil {
		return err
	}
	defer f.Close()
	for zeros := make([]byte, 1<<20); err == nil; {
		_, err = f.Write(zeros)
	}
	if errors.Is(err, syscall.ENOSPC) {
		return nil
	}
	return err
}
