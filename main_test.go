package veche

import (
	"errors"
	"log/slog"
	"testing"

	"veche/internal/dev/libbed"
	"veche/internal/dev/testenv"
	"veche/vechetest"
)

func TestMain(m *testing.M) {
	testenv.Isolate()
	m.Run()
}

type cluster = libbed.Cluster[*Node, StateMachine, Config]

var bed = libbed.Library[*Node, StateMachine, Config]{
	Open:   Open,
	Fields: func(c *Config) (**vechetest.Member, **slog.Logger) { return &c.Test, &c.Logger },
}

func succeed(t *testing.T, errs ...error) {
	t.Helper()
	if err := errors.Join(errs...); err != nil {
		t.Fatal(err)
	}
}
