package lifelane

import (
	"cmp"
	"net"
	"os"
	"syscall"

	"golang.org/x/sys/unix"
)

// A pocket is a queue with at most one lane in it. Whoever holds the pocket holds the lane.
type pocket struct {
	in, out int // the ends of the queue
	// lane is a descriptor of the lane, or -1. It is a copy, since package secure may close the
	// connection at any time, and the lane could then not be disarmed.
	lane int
}

func newPocket() (*pocket, error) {
	in, out, err := socketPair()
	return &pocket{in: in, out: out, lane: -1}, err
}

// socketPair returns two unix sockets. Each keeps its queue when the other is closed.
func socketPair() (a, b int, err error) {
	pair, err := unix.Socketpair(unix.AF_UNIX, unix.SOCK_SEQPACKET|unix.SOCK_CLOEXEC|unix.SOCK_NONBLOCK, 0)
	return pair[0], pair[1], os.NewSyscallError("socketpair", err)
}

func sendFiles(socket int, files ...int) error {
	return os.NewSyscallError("sendmsg", unix.Sendmsg(socket, []byte{0}, unix.UnixRights(files...), nil, unix.MSG_NOSIGNAL))
}

// put puts a lane that is not armed into an empty pocket.
func (p *pocket) put(tcp *net.TCPConn) error {
	lane := -1
	err := control(tcp, func(fd int) (err error) {
		lane, err = unix.FcntlInt(uintptr(fd), unix.F_DUPFD_CLOEXEC, 0)
		return err
	})
	if err != nil {
		return err
	}
	if err := sendFiles(p.in, lane); err != nil {
		unix.Close(lane)
		return err
	}
	p.lane = lane
	return nil
}

// arm sets how the lane ends, if there is one.
func (p *pocket) arm(armed bool) {
	linger := unix.Linger{Onoff: 1}
	if armed {
		linger.Onoff = 0
	}
	if p.lane >= 0 {
		_ = unix.SetsockoptLinger(p.lane, unix.SOL_SOCKET, unix.SO_LINGER, &linger) // it has worked for this socket before
	}
}

// empty disarms the lane, and lets go of it.
func (p *pocket) empty() {
	p.arm(false)
	_, _ = unix.Read(p.out, make([]byte, 1)) // this discards the files of the message
	unix.Close(p.lane)
	p.lane = -1
}

// closedByPeer reports whether the other side has closed a connection in good order, and not reset it.
func closedByPeer(tcp *net.TCPConn) (closed bool) {
	err := control(tcp, func(fd int) error {
		info, err := unix.GetsockoptTCPInfo(fd, unix.IPPROTO_TCP, unix.TCP_INFO)
		closed = err == nil && info.State == unix.BPF_TCP_CLOSE_WAIT
		return err
	})
	return err == nil && closed
}

// control calls f with the descriptor of a connection.
func control(conn syscall.Conn, f func(fd int) error) error {
	raw, err := conn.SyscallConn()
	if err != nil {
		return err
	}
	failed := raw.Control(func(fd uintptr) { err = f(int(fd)) })
	return cmp.Or(failed, err)
}
