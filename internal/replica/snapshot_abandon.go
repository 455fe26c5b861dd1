package replica

import (
	"errors"
	"io"
)

// ErrPutOff is the error of a capture that the state machine cannot make yet. It is tried again
// like one that has failed, but is no fault.
var ErrPutOff = errors.New("the state machine is ahead of the log that is being replayed")

// Abandon calls the function of a capture that will not be written, so that it releases what it
// holds. Its writer fails with err, which Abandon returns.
func Abandon(write func(io.Writer) error, err error) error {
	_ = write(failedWriter{err}) // it can only repeat err
	return err
}

type failedWriter struct{ err error }

func (w failedWriter) Write([]byte) (int, error) { return 0, w.err }
