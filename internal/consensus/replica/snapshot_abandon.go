package replica

import (
	"errors"
	"io"
)

// ErrPutOff is the error of a capture that the state machine cannot make yet, or no longer. Another
// follows as after a failure, but it is no fault.
var ErrPutOff = errors.New("the snapshot must be made again later")

// Abandon calls the function of a capture that will not be written, so that it releases what it
// holds. Its writer fails with err, which Abandon returns.
func Abandon(write func(io.Writer) error, err error) error {
	_ = write(failedWriter{err}) // it can only repeat err
	return err
}

type failedWriter struct{ err error }

func (w failedWriter) Write([]byte) (int, error) { return 0, w.err }
