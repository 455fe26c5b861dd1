package main

import (
	"crypto/rand"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"

	"veche/internal/dev/beam"
)

const (
	// probePort is where a holder of the lock answers probes.
	probePort = 7000
)

// machineSite gives each node a machine of its own, with a new name, address, boot id and temporary directory.
// The machines share a bridge, whose address is that of the database. Several sites may exist at once. This process
// must be alone in its network and mount namespaces.
type machineSite struct {
	number   int      // below 256; it tells the site from the others
	command  []string // replaces Erlang unless it is nil
	url      string   // of the database
	dir      string
	machines map[int]*machine // of the nodes that run
	lasting  bool             // machines outlive their nodes, and run the next ones
	idle     []*machine
}

// A machine is a network namespace and a directory.
type machine struct {
	name, addr, link, dir string
	holder                *exec.Cmd // keeps the namespace
}

func newMachineSite(number int, command []string) (s *machineSite, err error) {
	s = &machineSite{number: number, command: command, machines: map[int]*machine{}}
	if s.dir, err = os.MkdirTemp("", "veche-machines-"); err != nil {
		return nil, err
	}
	return s, shell(`ip link set lo up; ip link add "$0" type bridge; ip link set "$0" address 02:00:00:00:00:01 up
		ip address add "$1/24" dev "$0"`, s.bridge(), s.address(-1))
}

func (s *machineSite) bridge() string { return fmt.Sprint("site", s.number) }

// address returns that of a node's machine, or for -1 that of the bridge.
func (s *machineSite) address(node int) string { return fmt.Sprintf("10.77.%d.%d", s.number, node+2) }

// launch starts a node as process 1 of a container. Its only setting is the database.
func (s *machineSite) launch(node int, erl []string, line func(string)) (*beam.Family, string, error) {
	m, err := s.take(node)
	if err != nil {
		return nil, "", err
	}
	if s.command != nil {
		erl = s.command
	}
	const script = `mount -t proc proc /proc; mount --bind "$TMPDIR/boot_id" /proc/sys/kernel/random/boot_id
		echo "$0" > /proc/sys/kernel/hostname; exec "$@"`
	enter := []string{"--target", strconv.Itoa(m.holder.Process.Pid), "--net", "sh", "-ec", script, m.name}
	container := exec.Command("nsenter", slices.Concat(enter, erl)...)
	container.Env = append(os.Environ(), "TMPDIR="+m.dir, "VECHE_STORE="+s.url, "ERL_CRASH_DUMP_SECONDS=0")
	container.Dir, container.SysProcAttr = m.dir, newNamespaces()
	container.SysProcAttr.Cloneflags &^= syscall.CLONE_NEWNET
	f, err := beam.Launch(container, line)
	return f, fmt.Sprint(m.addr, ":", probePort), err
}

// take gives a node an idle machine, or a new one.
func (s *machineSite) take(node int) (*machine, error) {
	if len(s.idle) > 0 {
		s.machines[node], s.idle = s.idle[0], s.idle[1:]
		return s.machines[node], nil
	}
	m := &machine{name: nodeName(node), addr: s.address(node), holder: exec.Command("sleep", "infinity")}
	m.link, m.dir = s.bridge()+m.name, filepath.Join(s.dir, m.name)
	m.holder.SysProcAttr = &syscall.SysProcAttr{Cloneflags: syscall.CLONE_NEWNET}
	if err := m.holder.Start(); err != nil {
		return nil, err
	}
	s.machines[node] = m
	pid := m.holder.Process.Pid
	return m, errors.Join(
		os.Mkdir(m.dir, 0o700),
		os.WriteFile(filepath.Join(m.dir, "boot_id"), []byte(rand.Text()), 0o600),
		ip(fmt.Sprintf("link add %s master %s up type veth peer eth0 netns %d", m.link, s.bridge(), pid)),
		m.ip("link set lo up", "link set eth0 up", "address add "+m.addr+"/24 dev eth0"))
}

func (s *machineSite) ended(node int) {
	if m := s.machines[node]; s.lasting {
		s.idle = append(s.idle, m)
	} else {
		m.close()
	}
	delete(s.machines, node)
}

// unplug silently drops all packets from and to a node.
func (s *machineSite) unplug(node int) error {
	// Without the bridge, this process's own namespace would answer ARP on the link.
	return ip("link set " + s.machines[node].link + " arp off nomaster")
}

func (s *machineSite) close() {
	for _, m := range s.machines {
		m.close()
	}
	for _, m := range s.idle {
		m.close()
	}
	_ = ip("link delete " + s.bridge()) // it ends with this process anyway
	_ = os.RemoveAll(s.dir)
}

// ip runs commands of the program ip on the machine.
func (m *machine) ip(commands ...string) error {
	return shell(`echo "$1" | nsenter --target "$0" --net ip -batch -`,
		strconv.Itoa(m.holder.Process.Pid), strings.Join(commands, "\n"))
}

func (m *machine) close() {
	_ = m.holder.Process.Kill() // it runs until then
	_ = m.holder.Wait()
}

func ip(command string) error { return shell("ip " + command) }
