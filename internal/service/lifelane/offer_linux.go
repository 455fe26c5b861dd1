package lifelane

import (
	"context"
	"fmt"
	"net"
	"os"

	"golang.org/x/sys/unix"
)

// Offer hands the token to the first process that connects to a unix socket, which must confirm that with
// a byte. Offer closes the listener, and returns a function that waits until the token is closed and
// reports true, or false once ctx has ended.
func (l *Lanes) Offer(ctx context.Context, listener net.Listener) (awaitClose func() bool, err error) {
	defer listener.Close()
	defer context.AfterFunc(ctx, func() { listener.Close() })()
	conn, err := listener.Accept()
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
	if _, _, err := conn.(*net.UnixConn).WriteMsgUnix([]byte{0}, unix.UnixRights(token), nil); err != nil {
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
