package library

import (
	"io"
	"strings"

	"veche"
)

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

// slowRegister calls wait before each command.
type slowRegister struct {
	register
	wait func()
}

func (r *slowRegister) Apply(e veche.Entry) (any, error) {
	r.wait()
	return r.register.Apply(e)
}
