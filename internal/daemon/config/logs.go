package config

import (
	"encoding/json"
	"errors"
	"io"
	"log/slog"
	"os"
	"slices"
	"strings"

	"github.com/spf13/pflag"
	"gopkg.in/natefinch/lumberjack.v2"

	"veche/internal/daemon/cli"
)

// logOutputs is where the log is written.
type logOutputs struct {
	list     string
	debug    bool
	rotate   bool
	rotation string // JSON, as lumberjack.Logger reads it
}

// logLevels has etcd's levels. The two above error are error here, where nothing is more severe.
var logLevels = map[string]slog.Level{
	"debug": slog.LevelDebug, "info": slog.LevelInfo, "warn": slog.LevelWarn, "warning": slog.LevelWarn,
	"error": slog.LevelError, "dpanic": slog.LevelError, "panic": slog.LevelError, "fatal": slog.LevelError,
}

func (c *Config) logFlags(fs *pflag.FlagSet) {
	fs.StringVar(&c.LogLevel, "log-level", "info", "debug, info, warn or error")
	fs.StringVar(&c.LogFormat, "log-format", "text", "text or json")
	fs.StringVar(&c.logs.list, "log-outputs", "stderr", "where the log is written: stderr, stdout or files, comma-separated")
	fs.BoolVar(&c.logs.rotate, "enable-log-rotation", false, "rotate the files of --log-outputs")
	fs.StringVar(&c.logs.rotation, "log-rotation-config-json", `{"maxsize": 100}`, "with --enable-log-rotation: maxsize in MiB, maxage in days, maxbackups, localtime and compress")
	fs.BoolVar(&c.logs.debug, "debug", false, "the same as --log-level debug")
	_ = fs.MarkHidden("debug")
}

// CheckLogs checks the settings of NewLogger and OpenLog.
func (c *Config) CheckLogs() error {
	var problems []error
	if _, ok := logLevels[c.LogLevel]; !ok {
		problems = append(problems, cli.Usagef("--log-level is %q; it must be debug, info, warn or error", c.LogLevel))
	}
	if !slices.Contains([]string{"text", "console", "json"}, c.LogFormat) {
		problems = append(problems, cli.Usagef("--log-format is %q; it must be text or json", c.LogFormat))
	}
	if c.logs.rotate {
		if err := json.Unmarshal([]byte(c.logs.rotation), new(lumberjack.Logger)); err != nil {
			problems = append(problems, cli.Usagef(`--log-rotation-config-json must be like {"maxsize": 100, "maxbackups": 5}: %v`, err))
		}
	}
	return errors.Join(problems...)
}

// NewLogger returns a logger that writes to w.
func NewLogger(cfg *Config, w io.Writer) *slog.Logger {
	options := &slog.HandlerOptions{Level: logLevels[cfg.LogLevel]}
	if cfg.logs.debug {
		options.Level = slog.LevelDebug
	}
	if cfg.LogFormat != "json" {
		return slog.New(slog.NewTextHandler(w, options))
	}
	if cfg.etcdLogKeys {
		options.ReplaceAttr = etcdKeys
	}
	return slog.New(slog.NewJSONHandler(w, options))
}

// etcdKeys spells time and level as etcd does, for programs that collect its log.
func etcdKeys(_ []string, a slog.Attr) slog.Attr {
	if level, ok := a.Value.Any().(slog.Level); ok && a.Key == slog.LevelKey {
		return slog.String(a.Key, strings.ToLower(level.String()))
	}
	if a.Key == slog.TimeKey {
		a.Key = "ts"
	}
	return a
}

// OpenLog opens the outputs of the log.
func (c *Config) OpenLog(stdout, stderr io.Writer) (io.WriteCloser, error) {
	all := &logWriter{}
	for _, name := range cli.SplitList(c.logs.list) {
		var w io.Writer
		switch strings.ToLower(name) {
		case "stderr", "/dev/stderr", "default", "systemd/journal": // systemd passes standard error to its journal
			w = stderr
		case "stdout", "/dev/stdout":
			w = stdout
		default:
			f, err := c.logs.open(strings.TrimPrefix(name, "file://"))
			if err != nil {
				all.Close()
				return nil, cli.Usagef("--log-outputs: %s cannot be written: %v", name, cli.PlainPathError(err))
			}
			w = f
			all.files = append(all.files, f)
		}
		if !slices.Contains(all.outputs, w) {
			all.outputs = append(all.outputs, w)
		}
	}
	if len(all.outputs) == 0 {
		all.outputs = []io.Writer{stderr}
	}
	return all, nil
}

// open opens a file to append to.
func (o *logOutputs) open(name string) (io.WriteCloser, error) {
	if !o.rotate {
		return os.OpenFile(name, os.O_WRONLY|os.O_APPEND|os.O_CREATE, 0o644)
	}
	f := &lumberjack.Logger{}
	_ = json.Unmarshal([]byte(o.rotation), f) // checked
	f.Filename = name
	_, err := f.Write(nil) // which opens it
	return f, err
}

// A logWriter writes to all of its outputs, even if one fails.
type logWriter struct {
	outputs []io.Writer
	files   []io.Closer
}

// Write writes a line.
func (l *logWriter) Write(line []byte) (n int, err error) {
	for _, w := range l.outputs {
		_, failed := w.Write(line)
		err = errors.Join(err, failed)
	}
	return len(line), err
}

// Close closes the files.
func (l *logWriter) Close() error {
	for _, f := range l.files {
		f.Close()
	}
	return nil
}

// A note is a warning about the settings, from before there is a log.
type note struct {
	message string
	args    []any
}

func (c *Config) warn(message string, args ...any) { c.notes = append(c.notes, note{message, args}) }

// LogNotes logs the warnings about the settings.
func (c *Config) LogNotes(log *slog.Logger) {
	for _, n := range c.notes {
		log.Warn(n.message, n.args...)
	}
}
