package elect

import (
	"net"
	"syscall"
	"time"
)

// hold carries out the line hold. The descriptor is a bare number, so that no finalizer closes it.
func (p *process) hold(name string, keep time.Duration) {
	p.deadlines.Go(func() {
		conn, err := net.DialUnix("unix", nil, &net.UnixAddr{Name: "@" + name})
		if err != nil {
			return // the steward does without
		}
		defer conn.Close()
		_ = conn.SetDeadline(time.Now().Add(timeout)) // an error also appears in the read
		rights := make([]byte, syscall.CmsgSpace(4))
		_, n, _, _, _ := conn.ReadMsgUnix(make([]byte, 1), rights) // after an error there are no rights
		messages, _ := syscall.ParseSocketControlMessage(rights[:max(n, 0)])
		if len(messages) != 1 {
			return
		}
		files, _ := syscall.ParseUnixRights(&messages[0])
		if len(files) != 1 {
			return
		}
		_, _ = conn.Write([]byte{0}) // it fails if the steward has ended
		<-p.ended
		time.AfterFunc(keep, func() { _ = syscall.Close(files[0]) })
	})
}
