package lane

import (
	"context"
	"crypto/rand"
	"fmt"
	"net"
	"os"

	"golang.org/x/sys/unix"
)

// Offer hands the token to the process pid. It calls announce with the name of an abstract unix socket,
// at which that process must receive the token and confirm that with a byte. Offer then returns a
// function that waits until the token is closed and reports true, or false once ctx has ended.
func (l *Lanes) Offer(ctx context.Context, pid int, announce func(name string)) (awaitClose func() bool, err error) {
	conn, err := acceptFrom(ctx, pid, announce)
	if err != nil {
		return nil, err
	}
	defer conn.Close()
	defer context.AfterFunc(ctx, func() { conn.Close() })()
	own, token, err := socketPair()
	if err != nil {
		return nil, err
	}
	defer unix.Close(token)
	other := os.NewFile(uintptr(own), "token")
	context.AfterFunc(ctx, func() { other.Close() })

	var pockets []int
	for _, p := range l.pockets {
		pockets = append(pockets, p.out)
	}
	if err := control(other, func(fd int) error { return sendFiles(fd, pockets...) }); err != nil {
		return nil, err
	}
	if _, _, err := conn.WriteMsgUnix([]byte{0}, unix.UnixRights(token), nil); err != nil {
		return nil, err
	}
	if _, err := conn.Read(make([]byte, 1)); err != nil {
		return nil, fmt.Errorf("the application has not confirmed that it holds the lanes: %w", err)
	}
	return func() bool {
		_, _ = other.Read(make([]byte, 1)) // an application that writes to the token has lost track of it too
		return ctx.Err() == nil
	}, nil
}

// acceptFrom returns the first connection of a process. Any other may connect too, and is ignored.
func acceptFrom(ctx context.Context, pid int, announce func(name string)) (*net.UnixConn, error) {
	name := "veche-" + rand.Text()
	listener, err := net.ListenUnix("unix", &net.UnixAddr{Name: "@" + name})
	if err != nil {
		return nil, err
	}
	defer listener.Close()
	defer context.AfterFunc(ctx, func() { listener.Close() })()
	announce(name)
	for {
		conn, err := listener.AcceptUnix()
		if err != nil {
			return nil, err
		}
		var peer *unix.Ucred
		err = control(conn, func(fd int) (err error) {
			peer, err = unix.GetsockoptUcred(fd, unix.SOL_SOCKET, unix.SO_PEERCRED)
			return err
		})
		if err == nil && int(peer.Pid) == pid {
			return conn, nil
		}
		conn.Close()
	}
}
