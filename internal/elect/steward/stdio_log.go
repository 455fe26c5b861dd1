package steward

import (
	"bytes"
	"context"
	"io"
	"log/slog"
	"os"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"veche/internal/daemon/cli"
	"veche/internal/rules/election"
)

// LogLines is the pipe to an application that takes the steward's log. All lines of the protocol go through it.
type LogLines struct {
	abandoned atomic.Bool // the application cannot log any more

	mu   sync.Mutex // guards: pipe
	pipe io.Writer
}

// NewLogLines returns the LogLines for a pipe.
func NewLogLines(pipe io.Writer) *LogLines { return &LogLines{pipe: pipe} }

// Write writes whole lines.
func (l *LogLines) Write(lines []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.pipe.Write(lines)
}

// Logger returns a logger that writes the lines log, and waits for the pipe. It has the level of
// the fallback, which gets the warnings and errors once the application is gone.
func (l *LogLines) Logger(fallback *slog.Logger) *slog.Logger {
	return slog.New(logHandler{Handler: fallback.Handler(), lines: l})
}

// abandon sends all further records to the fallback. It accepts nil. A dead application's children may keep the pipe open.
func (l *LogLines) abandon() {
	if l != nil {
		l.abandoned.Store(true)
	}
}

type logHandler struct {
	slog.Handler // the fallback
	lines        *LogLines
	words        []string // keys and values for all records
	prefix       string   // of further keys
}

func (h logHandler) Handle(ctx context.Context, r slog.Record) error {
	if !h.lines.abandoned.Load() {
		words := append([]string{"log", strings.ToLower(r.Level.String()), r.Message}, h.words...)
		for a := range r.Attrs {
			words = appendAttr(words, h.prefix, a)
		}
		if _, err := h.lines.Write(election.AppendLine(nil, words...)); err == nil {
			return nil
		}
	}
	if r.Level < slog.LevelWarn { // the application's logger would hide it by default
		return nil
	}
	return h.Handler.Handle(ctx, r)
}

func (h logHandler) WithAttrs(attrs []slog.Attr) slog.Handler {
	h.Handler, h.words = h.Handler.WithAttrs(attrs), slices.Clip(h.words)
	for _, a := range attrs {
		h.words = appendAttr(h.words, h.prefix, a)
	}
	return h
}

func (h logHandler) WithGroup(name string) slog.Handler {
	h.Handler, h.prefix = h.Handler.WithGroup(name), h.prefix+name+"."
	return h
}

func appendAttr(words []string, prefix string, a slog.Attr) []string {
	if a.Value.Kind() == slog.KindDuration {
		return append(words, prefix+a.Key, inASCII(a.Value.Duration()))
	}
	return append(words, prefix+a.Key, a.Value.Resolve().String())
}

// inASCII returns a duration without the letter µ. Erlang's logger may write that in Latin-1, which grep takes for
// binary data.
func inASCII(d time.Duration) string { return strings.Replace(d.String(), "µ", "u", 1) }

// AtLeftMargin returns a writer whose lines also begin at the left margin of a terminal that a shell has made raw.
func AtLeftMargin(w io.Writer) io.Writer {
	if f, ok := w.(*os.File); ok && cli.IsTerminal(f) {
		return returning{w}
	}
	return w
}

// returning puts a carriage return before each line feed.
type returning struct{ io.Writer }

func (r returning) Write(text []byte) (int, error) {
	_, err := r.Writer.Write(bytes.ReplaceAll(text, []byte("\n"), []byte("\r\n")))
	return len(text), err
}
