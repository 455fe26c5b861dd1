//go:build system

package network

import (
	"bytes"
	"crypto/rand"
	"errors"
	"io"
	"net"
	"os"
	"regexp"
	"runtime"
	"testing"
	"time"
)

// pair returns the ends of a connection on loopback. The first is passed through wrap.
func pair(t *testing.T, wrap func(net.Conn) net.Conn) (near net.Conn, far *net.TCPConn) {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	if near, err = net.Dial("tcp", l.Addr().String()); err != nil {
		t.Fatal(err)
	}
	accepted, err := l.Accept()
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _, _ = near.Close(), accepted.Close() })
	return wrap(near), accepted.(*net.TCPConn)
}

// Goal: a write that is larger than the kernel's buffers arrives whole, while the same connection reads.
// Method: the other end sends everything back.
func TestConn_CarriesLargeWrites(t *testing.T) {
	near, far := pair(t, Wrap)
	if wrapped := Unwrap(near) != near; wrapped != (runtime.GOOS == "linux") {
		t.Fatalf("the connection is a %T", near)
	}
	sent, written := make([]byte, 32<<20), make(chan error, 1)
	_, _ = rand.Read(sent)
	go func() {
		_, _ = io.Copy(far, far) // the comparison notices an error
		_ = far.Close()
	}()
	go func() {
		_, err := near.Write(sent)
		written <- errors.Join(err, near.(interface{ CloseWrite() error }).CloseWrite())
	}()
	got, err := io.ReadAll(near)
	if err := errors.Join(err, <-written); err != nil || !bytes.Equal(got, sent) {
		t.Fatalf("%d of %d bytes came back: %v", len(got), len(sent), err)
	}
}

// Goal: callers see the errors of package net. Life lanes depend on the difference between an end and a reset.
// Method: the same events on a plain and on a wrapped connection.
func TestConn_FailsAsPackageNetDoes(t *testing.T) {
	read := func(c net.Conn) error { _, err := c.Read(make([]byte, 1)); return err }
	for name, event := range map[string]func(near net.Conn, far *net.TCPConn) error{
		"end":   func(near net.Conn, far *net.TCPConn) error { _ = far.Close(); return read(near) },
		"reset": func(near net.Conn, far *net.TCPConn) error { _, _ = far.SetLinger(0), far.Close(); return read(near) },
		"closed": func(near net.Conn, _ *net.TCPConn) error {
			time.AfterFunc(time.Millisecond, func() { _ = near.Close() })
			return read(near)
		},
		"silent": func(near net.Conn, _ *net.TCPConn) error {
			_ = near.SetDeadline(time.Now().Add(time.Millisecond))
			return read(near)
		},
		"stalled": func(near net.Conn, _ *net.TCPConn) error {
			_ = near.SetDeadline(time.Now().Add(20 * time.Millisecond))
			_, err := near.Write(make([]byte, 64<<20))
			return err
		},
	} {
		want, got := event(pair(t, Unwrap)), event(pair(t, Wrap))
		ports := regexp.MustCompile(`:\d+`)
		if want == nil || got == nil || ports.ReplaceAllString(got.Error(), "") != ports.ReplaceAllString(want.Error(), "") {
			t.Errorf("%s: got %v, want %v", name, got, want)
		}
		for _, kind := range []error{io.EOF, net.ErrClosed, os.ErrDeadlineExceeded} {
			if errors.Is(got, kind) != errors.Is(want, kind) {
				t.Errorf("%s: only one of %#v and %#v is %v", name, got, want, kind)
			}
		}
	}
}
