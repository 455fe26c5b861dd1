//go:build matrix && linux

package matrix

import (
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"syscall"
	"testing"
	"time"
	"unsafe"

	"golang.org/x/sys/unix"

	"veche/internal/dev/testenv"
)

const (
	syncDelay = 5 * time.Millisecond
	// syncsAtOnce is how many syncs of one process can wait in parallel.
	syncsAtOnce = 8
)

// execWithSlowSyncs becomes another program, whose syncs wait for holdSyncs; see seccomp_unotify(2).
// That works for Go and for Java, and slows no other system call.
func execWithSlowSyncs(command []string) {
	runtime.LockOSThread()
	filter := []unix.SockFilter{
		{Code: unix.BPF_LD | unix.BPF_W | unix.BPF_ABS}, // the number of the system call
		{Code: unix.BPF_JMP | unix.BPF_JEQ | unix.BPF_K, K: unix.SYS_FSYNC, Jt: 1},
		{Code: unix.BPF_JMP | unix.BPF_JEQ | unix.BPF_K, K: unix.SYS_FDATASYNC, Jf: 1},
		{Code: unix.BPF_RET | unix.BPF_K, K: unix.SECCOMP_RET_USER_NOTIF},
		{Code: unix.BPF_RET | unix.BPF_K, K: unix.SECCOMP_RET_ALLOW},
	}
	testenv.Must(unix.Prctl(unix.PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0))
	fd, _, errno := unix.Syscall(unix.SYS_SECCOMP, unix.SECCOMP_SET_MODE_FILTER, unix.SECCOMP_FILTER_FLAG_NEW_LISTENER|unix.SECCOMP_FILTER_FLAG_WAIT_KILLABLE_RECV,
		uintptr(unsafe.Pointer(&unix.SockFprog{Len: uint16(len(filter)), Filter: &filter[0]})))
	if errno != 0 {
		panic("slow syncs need Linux 5.19 or later: " + errno.Error())
	}
	testenv.Must(unix.Prctl(unix.PR_SET_PDEATHSIG, uintptr(unix.SIGKILL), 0, 0, 0)) // only the first thread has that
	holder := exec.Command(os.Args[0], "hold-syncs")
	holder.Stdin, holder.SysProcAttr = os.NewFile(fd, "syncs"), &syscall.SysProcAttr{Pdeathsig: unix.SIGKILL}
	testenv.Must(holder.Start())
	testenv.Must(unix.Exec(must(exec.LookPath(command[0])), command, os.Environ()))
}

// holdSyncs lets each system call that its input reports go on after syncDelay.
func holdSyncs([]string) {
	runtime.GOMAXPROCS(syncsAtOnce + 1)
	for range syncsAtOnce {
		go func() {
			for {
				var call [10]uint64 // a struct seccomp_notif, which begins with its id
				if _, _, errno := unix.Syscall(unix.SYS_IOCTL, 0, unix.SECCOMP_IOCTL_NOTIF_RECV, uintptr(unsafe.Pointer(&call))); errno != 0 {
					continue // a signal has interrupted either side
				}
				for left := unix.NsecToTimespec(syncDelay.Nanoseconds()); unix.Nanosleep(&left, &left) != nil; {
					continue
				}
				answer := struct {
					id, _    uint64
					_, flags uint32
				}{id: call[0], flags: unix.SECCOMP_USER_NOTIF_FLAG_CONTINUE}
				for errno := unix.EINTR; errno == unix.EINTR; {
					_, _, errno = unix.Syscall(unix.SYS_IOCTL, 0, unix.SECCOMP_IOCTL_NOTIF_SEND, uintptr(unsafe.Pointer(&answer)))
				}
			}
		}()
	}
	select {}
}

// syncTime returns the median time of a small durable write that allocates nothing.
func syncTime(t *testing.T) time.Duration {
	f := must(os.Create(filepath.Join(t.TempDir(), "sync")))
	defer f.Close()
	var all []time.Duration
	for range 51 {
		began := time.Now()
		must(f.WriteAt(noise(small), 0))
		testenv.Check(t, unix.Fdatasync(int(f.Fd())))
		all = append(all, time.Since(began))
	}
	return percentile(all, 50)
}
