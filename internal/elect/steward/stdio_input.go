package steward

import (
	"bufio"
	"errors"
	"io"
	"os"
	"syscall"
	"time"

	"veche/internal/rules/election"
	"veche/internal/sys/process"
)

// longLinesMax is how many lines longer than a key may be on their way to the loop. That bounds their memory.
const longLinesMax = 4

// inputPipe is standard input. It can tell when it has been read to its present end.
type inputPipe struct {
	file    *os.File
	quiet   io.Reader
	drained func() // called by Read, once for each call of drain
}

// input returns standard input. A pipe is made non-blocking, so that no thread waits in it and has to
// hand its goroutines over first.
func input() io.Reader {
	info, err := os.Stdin.Stat()
	if err != nil || info.Mode()&os.ModeNamedPipe == 0 || syscall.SetNonblock(0, true) != nil {
		return os.Stdin
	}
	file := os.NewFile(0, "stdin")
	return &inputPipe{file: file, quiet: process.QuietPipe(file)}
}

// drain has Read call p.drained as soon as the pipe is empty.
func (p *inputPipe) drain() { _ = p.file.SetReadDeadline(time.Unix(1, 0)) } // the caller limits its wait

// Read implements io.Reader.
func (p *inputPipe) Read(b []byte) (int, error) {
	for {
		if n, err := p.quiet.Read(b); !errors.Is(err, os.ErrDeadlineExceeded) {
			return n, err
		}
		if n, _ := syscall.Read(0, b); n > 0 { // the file reports an error at the next read
			return n, nil
		}
		_ = p.file.SetReadDeadline(time.Time{}) // setting it has worked
		p.drained()
	}
}

// read passes the lines of the application to the loop, once that is connected.
func (s *stdio) read(in io.Reader) {
	lines := make(chan func(), inboxMax)
	if s.pipe != nil {
		s.pipe.drained = func() { lines <- s.caughtUp }
	}
	go func() {
		defer close(lines)
		for r, long := bufio.NewReaderSize(in, keyMax), make(slots, longLinesMax); ; {
			line, whole, err := readLine(r)
			if err != nil || string(line) == "close\n" { // a line without its end is dropped: it may be cut within a number
				s.post(s.inputEnds)
				return
			}
			free := func() {}
			if len(line) > keyMax {
				free = long.take()
			}
			lines <- func() { s.handle(line, whole); free() }
		}
	}()
	select {
	case <-s.usable:
	case <-s.ctx.Done():
		return
	}
	for f := range lines {
		s.post(f)
	}
	s.post(func() {
		s.readAll = true
		s.caughtUp()
		s.close()
	})
}

// inputEnds gives a voter that is still starting a moment, so that lines in a pipe are answered.
func (s *stdio) inputEnds() {
	if s.client == nil {
		s.after(leaveMax, s.close)
	}
}

// catchUp calls f once the lines that the application has written so far are handled, or else after a time.
// A line done may be among them, which spares the application or its processes.
func (s *stdio) catchUp(limit time.Duration, f func()) {
	if s.readAll {
		f()
		return
	}
	s.behind = append(s.behind, f)
	if s.after(limit, s.caughtUp); s.pipe != nil {
		s.pipe.drain()
	}
}

func (s *stdio) caughtUp() {
	behind := s.behind
	s.behind = nil
	for _, f := range behind {
		f()
	}
}

// readLine returns a line, or only its beginning if it is too long.
func readLine(r *bufio.Reader) (line []byte, whole bool, err error) {
	for whole = true; ; {
		part, err := r.ReadSlice('\n')
		if whole = whole && len(line)+len(part) <= election.LineMax; whole {
			line = append(line, part...)
		}
		if err != bufio.ErrBufferFull {
			return line, whole, err
		}
	}
}
