package transport

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"sync"
	"time"

	"veche/internal/sys/network"
	"veche/raft"
)

// laneNotice is in the hello of a connection that only reads a notice: a short text of the
// application, for servers that belong to no cluster yet. The answer is a hello, the size of the
// notice in 4 bytes, and the notice.
const laneNotice Lane = 129

// ReadNotice returns the notice of the node at addr: see Config.Notice and ServeNotice. If the keys
// have roles, the node must have the certificate of the member with that name. from is the reader.
func ReadNotice(ctx context.Context, keys *Keys, from raft.NodeID, addr, name string) ([]byte, error) {
	conn, err := keys.URLDialer(network.Dial)(ctx, "tcp", addr)
	if err != nil {
		return nil, err
	}
	defer conn.Close()
	defer context.AfterFunc(ctx, func() { conn.Close() })()
	if _, err := conn.Write(appendHello(nil, &Hello{From: from, Lane: laneNotice})); err != nil {
		return nil, err
	}
	if _, _, err := PeekHello(conn); err != nil {
		return nil, err
	}
	if err := keys.VerifyMember(conn, name); err != nil {
		return nil, err
	}
	var size uint32
	if err := binary.Read(conn, binary.LittleEndian, &size); err != nil {
		return nil, err
	}
	if size > noticeBytesMax {
		return nil, fmt.Errorf("%w: a notice of %d bytes", ErrMalformed, size)
	}
	notice := make([]byte, size)
	_, err = io.ReadFull(conn, notice)
	return notice, err
}

// ServeNotice answers ReadNotice for a node that has no Transport yet, and closes all other
// connections. It returns when ctx has ended, and closes l. notice is called from several goroutines.
func ServeNotice(ctx context.Context, l net.Listener, keys *Keys, notice func() []byte) {
	var readers sync.WaitGroup
	defer readers.Wait()
	context.AfterFunc(ctx, func() { l.Close() })
	defer l.Close()
	members, places := keys.ListenMembers(l), make(chan struct{}, noticeReadersMax)
	for ctx.Err() == nil {
		conn, err := members.Accept()
		switch {
		case errors.Is(err, net.ErrClosed):
			return
		case err != nil:
			time.Sleep(acceptPause)
			continue
		}
		places <- struct{}{}
		readers.Go(func() {
			defer func() { conn.Close(); <-places }()
			defer context.AfterFunc(ctx, func() { conn.Close() })()
			_ = conn.SetDeadline(time.Now().Add(requestsHelloMax)) // an error also appears in the next read
			if h, _, err := PeekHello(conn); err == nil && h.Lane == laneNotice {
				sendNotice(conn, keys, notice)
			}
		})
	}
}

// sendNotice answers a hello that names laneNotice.
func sendNotice(conn net.Conn, keys *Keys, notice func() []byte) {
	if err := keys.VerifyMember(conn, ""); err != nil {
		hangUp(conn, appendRefusal(nil, RefusedCertificate, err.Error()))
		return
	}
	text := notice()
	answer := binary.LittleEndian.AppendUint32(appendHello(nil, &Hello{Lane: laneNotice}), uint32(len(text)))
	hangUp(conn, append(answer, text...))
}
