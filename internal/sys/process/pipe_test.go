package process

import (
	"bytes"
	"errors"
	"io"
	"os"
	"testing"

	"veche/internal/dev/testenv"
)

// Goal: a write that a blocking pipe cannot hold arrives whole and in order, and so does the end.
func TestQuietPipe_CarriesMoreThanItHolds(t *testing.T) {
	r, w, err := os.Pipe()
	testenv.Check(t, err)
	defer r.Close()
	_ = w.Fd() // makes it blocking, as standard output is
	want, written := bytes.Repeat([]byte("valid 1 900\n"), 50_000), make(chan error)
	go func() {
		_, err := QuietPipe(w).Write(want)
		written <- errors.Join(err, w.Close())
	}()
	got, err := io.ReadAll(QuietPipe(r))
	if testenv.Check(t, errors.Join(err, <-written)); !bytes.Equal(got, want) {
		t.Errorf("%d bytes have arrived, which differ from the %d that were written", len(got), len(want))
	}
}
