package cli

import (
	"context"
	"errors"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
)

// The names that stand for "-". They are never opened, so they also work for sockets, and without /dev.
const (
	Stdin  = "/dev/stdin"
	Stdout = "/dev/stdout"
)

// linksMax is how many symbolic links Linux follows.
const linksMax = 40

// ErrTerminal is the error for a stream that is a terminal.
var ErrTerminal = errors.New("it is a terminal; name a file, or use a pipe")

// DashAs returns name, or standard if name is "-".
func DashAs(standard, name string) string {
	if name == "-" {
		return standard
	}
	return name
}

// IsStream reports whether a name is that of a pipe, a device or an open descriptor.
// Such a file cannot be replaced or read twice, and nothing may be put beside it.
func IsStream(name string) bool {
	info, err := os.Stat(name)
	if err == nil && !info.Mode().IsRegular() {
		return !info.IsDir()
	}
	return isDescriptor(FollowLinks(name))
}

// FollowLinks returns the file that a name leads to, which need not exist. It stops at a descriptor.
func FollowLinks(name string) string {
	for range linksMax {
		target, err := os.Readlink(name)
		if err != nil || isDescriptor(name) {
			break
		}
		if !filepath.IsAbs(target) {
			target = filepath.Join(realDir(name), target)
		}
		name = target
	}
	return name
}

func isDescriptor(name string) bool {
	dir := realDir(name)
	return name == Stdin || name == Stdout || dir == "/dev/fd" || strings.HasPrefix(dir, "/proc/") && filepath.Base(dir) == "fd"
}

// realDir returns the directory of a file, without links if it exists.
func realDir(name string) string {
	dir, _ := filepath.Split(name)
	if resolved, err := filepath.EvalSymlinks(dir + "."); err == nil {
		return resolved
	}
	return filepath.Dir(name)
}

// Names reports whether w is the file with a name.
func Names(name string, w io.Writer) bool {
	f, ok := w.(*os.File)
	if !ok {
		return false
	}
	open, err := f.Stat()
	named, other := os.Stat(name)
	return err == nil && other == nil && os.SameFile(open, named)
}

// A Stream is a file whose other end may keep it waiting for any time. Its calls return when a context ends.
// The system call may then go on until the process exits, so its buffer must not be used again.
type Stream struct {
	ctx    context.Context
	from   io.Reader
	to     io.Writer
	opened *os.File // nil for standard input and output
}

// ReadStream opens a file for reading. It waits for the writer of a named pipe.
func ReadStream(ctx context.Context, name string) (*Stream, error) {
	if name != Stdin {
		return openStream(ctx, name, os.O_RDONLY)
	}
	if IsTerminal(os.Stdin) {
		return nil, ErrTerminal
	}
	return &Stream{ctx: ctx, from: os.Stdin}, nil
}

// WriteStream opens a stream for writing. It waits for the reader of a named pipe.
func WriteStream(ctx context.Context, name string, stdout io.Writer) (*Stream, error) {
	if info, err := os.Stat(name); err == nil && info.Mode().Type() == fs.ModeDevice {
		return nil, errors.New("it is a block device; name a file, or use a pipe")
	}
	if name != Stdout && !Names(name, stdout) {
		return openStream(ctx, name, os.O_WRONLY|os.O_APPEND)
	}
	if IsTerminal(stdout) {
		return nil, ErrTerminal
	}
	return &Stream{ctx: ctx, to: stdout}, nil
}

func openStream(ctx context.Context, name string, flags int) (*Stream, error) {
	f, err := await(ctx, func() (*os.File, error) { return os.OpenFile(name, flags, 0) })
	if err != nil {
		return nil, err
	}
	if IsTerminal(f) {
		f.Close()
		return nil, ErrTerminal
	}
	return &Stream{ctx, f, f, f}, nil
}

func (s *Stream) Read(p []byte) (int, error) {
	return await(s.ctx, func() (int, error) { return s.from.Read(p) })
}

func (s *Stream) Write(p []byte) (int, error) {
	return await(s.ctx, func() (int, error) { return s.to.Write(p) })
}

// Sync makes what was written durable, if the stream leads to a plain file.
func (s *Stream) Sync() error {
	if f, ok := s.to.(*os.File); ok {
		if info, err := f.Stat(); err == nil && info.Mode().IsRegular() {
			return f.Sync()
		}
	}
	return nil
}

// Close closes the file, unless it is standard input or output.
func (s *Stream) Close() {
	if s.opened != nil {
		s.opened.Close()
	}
}

// await returns the result of a call that cannot be interrupted, or leaves it behind when ctx ends.
func await[T any](ctx context.Context, call func() (T, error)) (T, error) {
	var result, none T
	if err := ctx.Err(); err != nil {
		return none, err
	}
	done := make(chan error, 1)
	go func() {
		var err error
		result, err = call()
		done <- err
	}()
	select {
	case err := <-done:
		return result, err
	case <-ctx.Done():
		return none, ctx.Err()
	}
}
