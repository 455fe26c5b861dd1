package library

import (
	"io"
	"os"
	"strings"
	"testing"

	"veche"
	"veche/internal/dev/testenv"
)

func TestMain(m *testing.M) {
	testenv.Isolate()
	os.Exit(m.Run())
}

// register is a state machine with one value. A command replaces it, and returns the previous one.
type register struct{ value string }

func (r *register) Apply(e veche.Entry) (before any, _ error) {
	before, r.value = r.value, string(e.Data)
	return before, nil
}

func (r *register) Snapshot() func(io.Writer) error {
	saved := []byte(r.value)
	return func(w io.Writer) error { _, err := w.Write(saved); return err }
}

func (r *register) Restore(in io.Reader) error {
	var value strings.Builder
	_, err := io.Copy(&value, in)
	r.value = value.String()
	return err
}
