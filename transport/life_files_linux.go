package transport

import (
	"slices"

	"golang.org/x/sys/unix"

	"veche/internal/sys/pgroup"
)

// A lifeThread numbers its files in three ranges: one end of each tie, the lanes, and the other ends.
const firstLaneFile, firstUpperFile = 256, 512

// tieFiles are the two ends of a tie, the lower first. Closing either kills a process group.
type tieFiles [2]int

// killedBefore reports whether the end of a thread kills all tied groups before it closes a lane. Kernels
// go through a table of files upwards or downwards, so each tie needs an end on each side of the lane.
func killedBefore(lane int, ties []*tieFiles) bool {
	return !slices.ContainsFunc(ties, func(t *tieFiles) bool { return lane < t[0] || t[1] < lane })
}

// lifeFiles are the files of a lifeThread. Only that thread may call its methods.
type lifeFiles struct {
	polled []unix.PollFd // the socket for orders, and then the lanes
	conns  []*heldConn   // their sockets are in polled at the same index
	ties   []*tieFiles
}

// hold keeps the socket of a lane. fd is -1 if it has found no room in this table.
func (f *lifeFiles) hold(c *heldConn, fd int) {
	if fd < 0 {
		c.end()
		return
	}
	f.polled = append(f.polled, unix.PollFd{Fd: int32(moveFile(fd, firstLaneFile)), Events: unix.POLLIN | unix.POLLRDHUP})
	f.conns = append(f.conns, c)
	f.arm()
}

// drop resets a lane, unless it has ended.
func (f *lifeFiles) drop(c *heldConn) {
	if i := slices.Index(f.conns, c); i > 0 {
		fd := int(f.polled[i].Fd)
		endInGoodOrder(fd, false)
		unix.Close(fd)
		f.polled, f.conns = slices.Delete(f.polled, i, i+1), slices.Delete(f.conns, i, i+1)
	}
	c.end()
}

// tie makes the end of the thread kill a process group.
func (f *lifeFiles) tie(group int) (*tieFiles, error) {
	pair, err := pgroup.TieFiles(group)
	if err != nil {
		return nil, err
	}
	t := &tieFiles{min(pair[0], pair[1]), moveFile(max(pair[0], pair[1]), firstUpperFile)}
	f.ties = append(f.ties, t)
	f.arm()
	return t, nil
}

// kill kills the group of a tie, unless it has done so.
func (f *lifeFiles) kill(t *tieFiles) {
	if i := slices.Index(f.ties, t); i >= 0 {
		unix.Close(t[0])
		unix.Close(t[1])
		f.ties = slices.Delete(f.ties, i, i+1)
		f.arm()
	}
}

// arm lets the end of a lane prove a death, unless a tied group could still run then.
func (f *lifeFiles) arm() {
	for _, lane := range f.polled[1:] {
		endInGoodOrder(int(lane.Fd), killedBefore(int(lane.Fd), f.ties))
	}
}

// close kills all groups, and resets all lanes.
func (f *lifeFiles) close() {
	for len(f.ties) > 0 {
		f.kill(f.ties[0])
	}
	for len(f.conns) > 1 {
		f.drop(f.conns[1])
	}
	unix.Close(int(f.polled[0].Fd))
}

// endInGoodOrder chooses whether closing a socket ends its connection in good order, or resets it.
func endInGoodOrder(fd int, orderly bool) {
	linger := unix.Linger{Onoff: 1}
	if orderly {
		linger.Onoff = 0
	}
	_ = unix.SetsockoptLinger(fd, unix.SOL_SOCKET, unix.SO_LINGER, &linger) // every socket has this option
}

// moveFile gives a file a number from first on, if the limit of open files allows that, and returns its number.
func moveFile(fd, first int) int {
	moved, err := unix.FcntlInt(uintptr(fd), unix.F_DUPFD_CLOEXEC, first)
	if err != nil {
		return fd
	}
	unix.Close(fd)
	return moved
}
