package main

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"sync/atomic"
	"time"
)

const (
	readyMax = 2 * time.Minute // until a cluster has a leader, and all members have applied all commands
	pollTime = 5 * time.Millisecond
	portMin  = 32700
	portMax  = 32768 // from here on the kernel takes ports for outgoing connections
)

// cluster is three processes of one library.
type cluster struct {
	library string
	members []*member
	acked   uint64 // commands that members have reported as applied
}

// member is one process.
type member struct {
	settings
	cmd     *exec.Cmd
	in      io.WriteCloser
	tasks   *json.Encoder
	reports *json.Decoder
}

// freeAddresses returns three addresses on which no process listens.
func freeAddresses() (all []string, err error) {
	for port := portMin; port < portMax && len(all) < 3; port++ {
		if l, err := net.Listen("tcp", "127.0.0.1:"+strconv.Itoa(port)); err == nil {
			defer l.Close()
			all = append(all, l.Addr().String())
		}
	}
	if len(all) < 3 {
		return nil, fmt.Errorf("fewer than three ports from %d to %d are free", portMin, portMax-1)
	}
	return all, nil
}

// startCluster starts three members with their data in dir. Their profiles go to the folder
// profiles, unless it is "".
func startCluster(library string, w workload, dir, profiles string) (*cluster, error) {
	addresses, err := freeAddresses()
	if err != nil {
		return nil, err
	}
	plain := strings.NewReplacer("/", "-", ", ", "-", " ", "-")
	c, file := &cluster{library: library}, plain.Replace(library)
	peers := map[string]string{"a": addresses[0], "b": addresses[1], "c": addresses[2]}
	for _, name := range []string{"a", "b", "c"} {
		m := &member{settings: settings{Library: library, Name: name, Dir: filepath.Join(dir, file, name), Peers: peers}}
		if m.Workload = w; profiles != "" {
			m.Profile = filepath.Join(profiles, plain.Replace(w.Name+"-"+library+"-"+name))
		}
		c.members = append(c.members, m)
		if err := m.start(); err != nil {
			return nil, errors.Join(err, c.stop())
		}
	}
	if _, err := c.leader(); err != nil {
		return nil, errors.Join(err, c.stop())
	}
	return c, nil
}

func (m *member) log() string { return m.Dir + ".log" }

// start starts the process. It goes on with the data that it finds.
func (m *member) start() error {
	if err := os.MkdirAll(m.Dir, 0o700); err != nil {
		return err
	}
	log, err := os.OpenFile(m.log(), os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600)
	if err != nil {
		return err
	}
	defer log.Close()
	self, err := os.Executable()
	if err != nil {
		return err
	}
	m.cmd = exec.Command(self)
	m.cmd.Env, m.cmd.Stderr = append(os.Environ(), memberVariable+"=1"), log
	if m.in, err = m.cmd.StdinPipe(); err != nil {
		return err
	}
	out, err := m.cmd.StdoutPipe()
	if err != nil {
		return err
	}
	m.tasks, m.reports = json.NewEncoder(m.in), json.NewDecoder(out)
	if err := m.cmd.Start(); err != nil {
		return err
	}
	return m.tasks.Encode(m.settings)
}

// do has the member carry out a task.
func (m *member) do(t task) (r report, err error) {
	if err = m.tasks.Encode(t); err == nil {
		err = m.reports.Decode(&r)
	}
	if err != nil {
		log, _ := os.ReadFile(m.log())
		return r, fmt.Errorf("%s, member %s has stopped: %w; the end of its log:\n%s", m.Library, m.Name, err, log[max(0, len(log)-2000):])
	}
	return r, nil
}

// one is a single command.
var one = task{Proposers: 1, Commands: 1, For: time.Minute}

// leader returns the member that leads, once it has applied a new command, and all members
// have applied every command that was acknowledged.
func (c *cluster) leader() (leader *member, err error) {
	if c.library == nameAlone {
		for _, m := range c.members {
			_, failed := m.do(task{}) // it answers once it has created its store
			err = errors.Join(err, failed)
		}
		return c.members[0], err
	}
	behind, state := len(c.members), ""
	for begin := time.Now(); behind > 0 && time.Since(begin) < readyMax; time.Sleep(pollTime) {
		behind, state = 0, ""
		for _, m := range c.members {
			r, err := m.do(task{})
			if err != nil {
				return nil, err
			}
			if leader == nil && r.Leads {
				if r, err = c.load(m, one); err != nil {
					return nil, err
				}
				if r.Err == "" {
					leader = m
				}
			}
			if leader == nil || r.Applied < c.acked {
				behind++
				state += fmt.Sprintf("; %s has applied %d, and leads: %v %s", m.Name, r.Applied, r.Leads, r.Err)
			}
		}
	}
	if behind > 0 {
		return nil, fmt.Errorf("%s: after %v there is no leader, or a member has not applied all of %d acknowledged commands%s", c.library, readyMax, c.acked, state)
	}
	return leader, nil
}

// awaitApplied waits until all members have applied every command that was acknowledged.
func (c *cluster) awaitApplied() error {
	begin := time.Now()
	for _, m := range c.members {
		r, err := m.do(task{})
		for ; err == nil && r.Applied < c.acked && time.Since(begin) < readyMax; r, err = m.do(task{}) {
			time.Sleep(pollTime)
		}
		if err != nil {
			return err
		}
	}
	return nil // leader reports a member that is still behind
}

// load has a member carry out a task, and counts its commands.
func (c *cluster) load(m *member, t task) (report, error) {
	if c.library == nameAlone {
		return c.loadAll(t)
	}
	r, err := m.do(t)
	c.acked += r.Latency.count()
	return r, err
}

// failOver kills the leader, and returns how long it took until another member had a command
// applied. Then it starts the killed one again.
func (c *cluster) failOver() (time.Duration, error) {
	leader, err := c.leader()
	if err != nil {
		return 0, err
	}
	begin := time.Now()
	if err := leader.cmd.Process.Kill(); err != nil {
		return 0, err
	}
	leader.cmd.Wait() // returns that it was killed
	type result struct {
		report
		took time.Duration
		err  error
	}
	var over atomic.Bool
	results := make(chan result)
	for _, m := range c.members {
		if m == leader {
			continue
		}
		go func() {
			for {
				r, err := m.do(one)
				if err != nil || r.Err == "" || over.Load() || time.Since(begin) > readyMax {
					results <- result{r, time.Since(begin), err}
					return
				}
				time.Sleep(time.Millisecond) // it does not lead yet
			}
		}()
	}
	first := <-results
	over.Store(true)
	second := <-results
	c.acked += first.Latency.count() + second.Latency.count()
	if first.Err != "" {
		err = fmt.Errorf("%s accepted no command within %v after its leader was killed: %s", c.library, readyMax, first.Err)
	}
	return first.took, errors.Join(err, first.err, second.err, leader.start())
}

// stop ends the processes.
func (c *cluster) stop() (err error) {
	for _, m := range c.members {
		if m.cmd == nil || m.cmd.Process == nil {
			continue
		}
		m.in.Close() // ends serve
		late := time.AfterFunc(readyMax, func() { m.cmd.Process.Kill() })
		err = errors.Join(err, m.cmd.Wait())
		late.Stop()
	}
	return err
}

// usage returns how much processor time a member has used, and how much memory is resident.
func (m *member) usage() (cpu time.Duration, memory uint64, err error) {
	text, err := os.ReadFile(fmt.Sprintf("/proc/%d/stat", m.cmd.Process.Pid))
	if err != nil {
		return 0, 0, fmt.Errorf("read what the member %s uses, which needs Linux: %w", m.Name, err)
	}
	// The fields after the name of the program: see proc_pid_stat(5).
	fields := strings.Fields(string(text[bytes.LastIndexByte(text, ')')+1:]))
	var user, system, pages uint64
	if _, err := fmt.Sscan(strings.Join([]string{fields[11], fields[12], fields[21]}, " "), &user, &system, &pages); err != nil {
		return 0, 0, err
	}
	const tick = 10 * time.Millisecond
	return time.Duration(user+system) * tick, pages * uint64(os.Getpagesize()), nil
}

// usage returns the processor time of all members, and the memory of the largest.
func (c *cluster) usage() (cpu time.Duration, memory uint64, err error) {
	for _, m := range c.members {
		t, b, err := m.usage()
		if err != nil {
			return 0, 0, err
		}
		cpu, memory = cpu+t, max(memory, b)
	}
	return cpu, memory, nil
}
