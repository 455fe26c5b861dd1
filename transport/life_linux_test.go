//go:build system

package transport

import (
	"cmp"
	"flag"
	"net"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"veche/internal/dev/testenv"
	"veche/internal/dev/testpki"
	"veche/internal/sys/network"
	"veche/internal/sys/secure"
	"veche/internal/sys/secure/securetest"
	"veche/raft"
)

// childMemory is how many MiB of memory the child process uses.
const childMemory = "VECHE_TEST_MEMORY"

// useMemory uses that much memory until the process ends. It is the first that the child calls.
func useMemory() {
	switch os.Getenv(childEnd) {
	case "container":
		testenv.Forbid(unix.SYS_UNSHARE, unix.SECCOMP_RET_ERRNO|uint32(unix.EPERM))
	case olderKernel:
		testenv.Forbid(unix.SYS_CLOSE_RANGE, unix.SECCOMP_RET_ERRNO|uint32(unix.ENOSYS))
	}
	mib, _ := strconv.Atoi(os.Getenv(childMemory))
	if mib == 0 {
		return
	}
	b, err := unix.Mmap(-1, 0, mib<<20, unix.PROT_READ|unix.PROT_WRITE, unix.MAP_ANON|unix.MAP_PRIVATE)
	if err != nil {
		panic(err)
	}
	unix.Madvise(b, unix.MADV_NOHUGEPAGE) // those are freed sooner
	for i := 0; i < len(b); i += os.Getpagesize() {
		b[i] = 1
	}
}

// childEnd says how the child process ends its life lanes at SIGUSR1, or that it has none since
// the kernel is too old for them.
const (
	childEnd    = "VECHE_TEST_END"
	olderKernel = "older kernel"
)

// endChild waits for SIGUSR1, and ends the life lanes of the process as childEnd says.
func endChild(t *Transport) {
	how := os.Getenv(childEnd)
	if how == "" {
		return
	}
	now := make(chan os.Signal, 1)
	signal.Notify(now, unix.SIGUSR1)
	if file := os.Getenv(childSteps); file != "" {
		go takeSteps(file)
	}
	<-now
	sleep, err := exec.LookPath("sleep")
	if err != nil {
		panic(err)
	}
	switch how {
	case "tied":
		tieAndDie(t)
	case "container":
		unix.Kill(os.Getpid(), unix.SIGKILL)
	case "exit":
		os.Exit(0)
	case "exec":
		panic(unix.Exec(sleep, []string{sleep, "60"}, nil))
	case "child":
		files, _ := os.ReadDir("/proc/self/fd")
		for _, f := range files {
			fd, _ := strconv.Atoi(f.Name())
			unix.FcntlInt(uintptr(fd), unix.F_SETFD, 0) // inherited
		}
		// The heir to the connections lives as long as the test, so its end cannot close them.
		if err := exec.Command("sh", "-c", `while kill -0 "$0"; do sleep 1; done`, strconv.Itoa(os.Getppid())).Start(); err != nil {
			panic(err)
		}
		unix.Kill(os.Getpid(), unix.SIGKILL)
	case "thread":
		testenv.Forbid(unix.SYS_PPOLL, unix.SECCOMP_RET_KILL_THREAD) // only the thread with the life lanes polls
		threads, _ := os.ReadDir("/proc/self/task")
		for _, f := range threads {
			tid, _ := strconv.Atoi(f.Name())
			unix.Tgkill(os.Getpid(), tid, unix.SIGURG) // so that it polls again
		}
		for range time.Tick(10 * time.Millisecond) {
			t.Send([]raft.Message{heartbeat(2, 1, 1)})
		}
	}
}

// Goal: a process is dead when another program has taken its place, and when its children live on
// with its connections. It may run in a container, where unshare is forbidden. If the kernel ends one thread alone, that is a mistake, which is reported.
// Method: child processes that do so.
func TestLife_OtherEnds(t *testing.T) {
	for _, how := range []string{"container", "exec", "child", "thread"} {
		t.Run(how, func(t *testing.T) {
			var log journal
			a := startNode(t, 1, "", func(c *Config) { c.Logger = log.all() })
			child := startChild(t, a, childEnd+"="+how)
			child.Process.Signal(unix.SIGUSR1)
			a.await("its death", func() bool { return slices.Contains(a.events, "died 2.1") })
			said := ""
			if how == "thread" {
				eventually(t, "an error", func() bool { said += strings.Join(log.take(), ""); return strings.Contains(said, "ERROR") })
			}
		})
	}
}

// childSteps is a file to which the child process keeps appending, a byte at a time.
const childSteps = "VECHE_TEST_STEPS"

func takeSteps(file string) {
	f, err := os.Create(file)
	for err == nil {
		_, err = f.WriteString(".")
	}
	panic(err)
}

var childIsProcess1 = flag.Bool("child-as-process-1", false, "whether each child process has a PID namespace, which needs root")

// childAttributes returns how the child process is started.
func childAttributes() *syscall.SysProcAttr {
	if *childIsProcess1 {
		return &syscall.SysProcAttr{Cloneflags: syscall.CLONE_NEWPID}
	}
	return nil
}

// Goal: once its death is proven, a process completes at most the system call that it has begun, although its
// memory is still to be freed. Method: another thread of a large process writes all the time.
func TestLife_TheDeadTakeNoStep(t *testing.T) {
	for how, sig := range map[string]os.Signal{"killed": unix.SIGKILL, "exit": unix.SIGUSR1, "exec": unix.SIGUSR1} {
		t.Run(how, func(t *testing.T) {
			file := filepath.Join(t.TempDir(), "steps")
			steps := func() int64 {
				if info, err := os.Stat(file); err == nil {
					return info.Size()
				}
				return 0
			}
			atDeath := make(chan int64, 1)
			a := startNode(t, 1, "", func(c *Config) { c.PeerDied = func(raft.NodeID, raft.Boot) { atDeath <- steps() } })
			child := startChild(t, a, childEnd+"="+how, childMemory+"=128", childSteps+"="+file)
			eventually(t, "a step", func() bool { return steps() > 0 })
			testenv.Check(t, child.Process.Signal(sig))
			eventually(t, "its death", func() bool { return len(atDeath) > 0 })
			if how == "exec" {
				eventually(t, "the other program", func() bool {
					name, _ := os.ReadFile("/proc/" + strconv.Itoa(child.Process.Pid) + "/comm")
					return string(name) == "sleep\n"
				})
				testenv.Check(t, child.Process.Kill())
			}
			child.Exit()
			if late := steps() - <-atDeath; late > 1 {
				t.Errorf("the process has taken %d steps after its death", late)
			}
		})
	}
}

// Goal: life lanes that the network has forgotten are dialed again, although nothing is written on
// them, and that is no death. Method: the acceptor's sockets drop all packets, as a firewall does
// that has lost its state; later the dialer is killed.
func TestLife_ForgottenLanesReturn(t *testing.T) {
	a := startNode(t, 1, "", nil)
	child := startChild(t, a)
	var forgotten []*link
	awaitLanes := func(what string) (lanes []*link) {
		eventually(t, what, func() bool {
			a.Transport.mu.Lock()
			defer a.Transport.mu.Unlock()
			lanes = slices.DeleteFunc(slices.Clone(a.heard[2]), func(k *link) bool { return !k.direct || slices.Contains(forgotten, k) })
			return len(lanes) == 2
		})
		return lanes
	}
	forgotten = awaitLanes("two life lanes")
	for _, k := range forgotten {
		raw, err := k.conn.(*net.TCPConn).SyscallConn()
		if err != nil {
			t.Fatal(err)
		}
		raw.Control(func(fd uintptr) {
			// No packet has so high a TTL. Unlike a socket filter, this needs no privilege.
			if err := unix.SetsockoptInt(int(fd), unix.IPPROTO_IP, unix.IP_MINTTL, 255); err != nil {
				t.Error(err)
			}
		})
	}
	awaitLanes("two new life lanes")
	if told := a.told(); slices.Contains(told, "died 2.1") || slices.Contains(told, "down 2.1") {
		t.Fatal("the process lives, but:", told)
	}
	child.Process.Kill()
	a.await("its death", func() bool { return slices.Contains(a.events, "died 2.1") })
}

// Goal: a node works without life lanes where the kernel is too old for them. Its end is noticed,
// and proves nothing. Method: a child process for which close_range is unknown.
func TestLife_OlderKernels(t *testing.T) {
	a := startNode(t, 1, "", nil)
	child := startChild(t, a, childEnd+"="+olderKernel, childPeer+"="+a.addr) // the second one expects no life lane
	if heard := a.peerStats(2).Heard; slices.Contains(heard, LaneLife) {
		t.Fatal("it has a life lane:", heard)
	}
	child.Process.Kill()
	a.await("its end", func() bool { return slices.Contains(a.events, "down 2.1") })
	if slices.Contains(a.told(), "died 2.1") {
		t.Error(a.told())
	}
}

// Goal: the death of a process is noticed before its memory has been freed. Method: a process
// with 512 MiB is killed, with and without life lanes in turn. Only the end of a life lane
// reports a death. make bench also compares the best of three times each.
func TestLife_KilledProcessWithMuchMemory(t *testing.T) {
	keys := securetest.New(t)
	for _, tls := range []bool{false, true} {
		var log journal
		var died atomic.Pointer[time.Time] // the first report counts
		down := make(chan time.Time, 1)
		a := startNode(t, 1, "", func(cfg *Config) {
			if tls {
				withKeys(t, keys, 1, &log)(cfg)
			}
			note := cfg.PeerDied
			cfg.PeerDied = func(id raft.NodeID, boot raft.Boot) {
				died.Store(new(time.Now()))
				note(id, boot)
			}
			cfg.PeerDown = func(raft.NodeID, raft.Boot) { down <- *cmp.Or(died.Swap(nil), new(time.Now())) }
		})
		env := []string{childMemory + "=512"}
		if tls {
			env = append(env, childKeys+"="+keys.Dir(secure.Member, "n2"))
		}
		var with, without []time.Duration
		for round := range testenv.Pick(1, 3) {
			died.Store(nil)
			without = append(without, killChild(t, a, down, append(env, childNoLife)...))
			if round == 0 && slices.Contains(a.told(), "died 2.1") {
				t.Error("a death was reported without a life lane")
			}
			with = append(with, killChild(t, a, down, env...))
			a.await("the end of its life lane", func() bool { return slices.Contains(a.events, "died 2.1") })
		}
		t.Logf("TLS %v: noticed after %v; without life lanes after %v", tls, with, without)
		if slices.Min(with) > slices.Min(without)/4 {
			testenv.TooSlow(t, "a life lane makes no difference")
		}
	}
}

// Goal: life lanes prove a death also with certificates that have no roles. Method: kill a process.
func TestLife_WithEtcdsCertificates(t *testing.T) {
	ca := testpki.New(t, testpki.Cfssl)
	pair := ca.Issue("etcd", testpki.Both, "127.0.0.1")
	files := []string{pair.Cert, pair.Key, ca.File}
	keys, err := openFiles(files)
	if err != nil {
		t.Fatal(err)
	}
	down := make(chan time.Time, 1)
	a := startNode(t, 1, "", func(cfg *Config) {
		cfg.Keys, cfg.Name = keys, nameOf
		cfg.PeerDown = func(raft.NodeID, raft.Boot) { down <- time.Now() }
	})
	killChild(t, a, down, childFiles+"="+strings.Join(files, ":"))
	a.await("the end of its life lane", func() bool { return slices.Contains(a.events, "died 2.1") })
}

// Goal: an orderly end of a life lane ends the process for the other side, but only once: it
// may come from something in between. A reset means nothing. Method: raw connections.
func TestLife_WhatItsEndMeans(t *testing.T) {
	n := startNode(t, 1, "", nil)
	n.SetPeer(9, "") // nothing is remembered of strangers
	h := helloTo(n)
	h.Process = 77
	join := func() (control, life net.Conn) {
		h.Lane = LaneControl
		control = rawJoin(t, n, h)
		h.Lane = LaneLife
		life = rawJoin(t, n, h)
		_, _ = life.Write(make([]byte, network.SignsBytes))
		eventually(t, "both lanes alone", func() bool { return len(n.peerStats(9).Heard) == 2 && n.open(run{9, 5}) == 1 })
		return control, life
	}
	control, life := join()
	life.(*net.TCPConn).SetLinger(0)
	life.Close()
	eventually(t, "its end", func() bool { return len(n.peerStats(9).Heard) == 1 })
	control.Write(frameOf(heartbeat(9, 1, 1)))
	n.awaitMessages(1)
	n.awaitEvents("up 9.5")

	_, life = join()
	life.Close()
	n.awaitEvents("up 9.5", "down 9.5")

	control, life = join()
	life.Close()
	eventually(t, "its end", func() bool { return len(n.peerStats(9).Heard) < 2 })
	if len(n.peerStats(9).Heard) == 0 {
		t.Fatal("the second end has closed the control lane")
	}
	control.Write(frameOf(heartbeat(9, 1, 2)))
	n.awaitMessages(2)
	n.awaitEvents("up 9.5", "down 9.5", "up 9.5")
}

// Goal: a node that removes a peer or closes ends its life lanes, and does not look dead.
// Method: a node that has done so is still the same process for the other one.
func TestLife_EndsWithTheLane(t *testing.T) {
	for name, end := range map[string]func(*node){
		"removed": func(n *node) { n.RemovePeer(2) },
		"closed":  func(n *node) { n.Close() },
	} {
		t.Run(name, func(t *testing.T) {
			a, b := startNode(t, 1, "", func(c *Config) { c.Advertise = "" }), startNode(t, 2, "", nil)
			a.SetPeer(2, b.addr)
			eventually(t, "a life lane", func() bool { return slices.Contains(b.peerStats(1).Heard, LaneLife) })
			eventually(t, "both life lanes in their threads", func() bool { // until then every end is a reset
				a.Transport.mu.Lock()
				defer a.Transport.mu.Unlock()
				held := 0
				for conn := range a.conns {
					if _, ok := conn.(*heldConn); ok {
						held++
					}
				}
				return held == 2
			})
			b.Transport.mu.Lock()
			p := b.peers[1]
			b.Transport.mu.Unlock()
			end(a)
			eventually(t, "its end", func() bool { return b.Stats().Accepted == 0 })
			b.Transport.mu.Lock()
			defer b.Transport.mu.Unlock()
			if p.ended != 0 {
				t.Error("it looks dead")
			}
		})
	}
}

// Goal: the thread that holds life lanes keeps no locks, and no ports of others. Method: what
// was open before another node started is closed while that one runs, and taken again.
func TestLife_HoldsNothingElse(t *testing.T) {
	a := startNode(t, 1, "", nil)
	lock := filepath.Join(t.TempDir(), "lock")
	take := func() (*os.File, error) {
		f, err := os.Create(lock)
		if err != nil {
			t.Fatal(err)
		}
		return f, unix.Flock(int(f.Fd()), unix.LOCK_EX|unix.LOCK_NB)
	}
	f, err := take()
	if err != nil {
		t.Fatal(err)
	}
	other := startNode(t, 3, "", nil)
	other.SetPeer(1, a.addr)
	eventually(t, "a life lane", func() bool { return slices.Contains(a.peerStats(3).Heard, LaneLife) })
	f.Close()
	a.Close()
	f, err = take()
	f.Close()
	if err != nil {
		t.Error("the lock is still held:", err)
	}
	ln, err := net.Listen("tcp", a.addr)
	if err != nil {
		t.Fatal("the port is still in use:", err)
	}
	ln.Close()
}

// Goal: life lanes go to all kinds of addresses, and are direct. Method: a name, IPv4 and IPv6.
func TestLife_Addresses(t *testing.T) {
	a := startNode(t, 1, "", nil)
	for i, host := range []string{"localhost", "127.0.0.1", "::1"} {
		ln, err := Listen(net.JoinHostPort(host, "0"))
		if err != nil {
			t.Log("not available here:", err)
			continue
		}
		id := raft.NodeID(i + 2)
		b := startAt(t, id, ln, nil)
		_, port, _ := net.SplitHostPort(b.addr)
		a.SetPeer(id, net.JoinHostPort(host, port))
		b.SetPeer(1, a.addr)
		eventually(t, host, func() bool { return b.peerStats(1).Direct })
	}
}
