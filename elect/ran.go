package elect

import (
	"context"
	"errors"
	"slices"
)

// A JobError means that the job of Lock, TryLead or Once has run, and has returned an error that would pass for a
// failed wait, such as that of its context. errors.Is and errors.As see through it, except to those errors.
// So a caller that repeats a wait that has timed out repeats no work.
type JobError struct {
	Err error // what the job has returned, or why Once could not record its success
}

// waitErrors are the errors that mean that no job has run. A StewardError does too.
var waitErrors = []error{context.Canceled, context.DeadlineExceeded, ErrBusy, ErrClosed, ErrEntered}

// ran returns the error of a job as its caller gets it.
func ran(err error) error {
	_, refused := errors.AsType[StewardError](err)
	if refused || slices.ContainsFunc(waitErrors, func(wait error) bool { return errors.Is(err, wait) }) {
		return &JobError{err}
	}
	return err
}

func (e *JobError) Error() string { return "elect: the job has run: " + e.Err.Error() }

// Is is for errors.Is.
func (e *JobError) Is(target error) bool {
	_, refused := target.(StewardError)
	return !refused && !slices.Contains(waitErrors, target) && errors.Is(e.Err, target)
}

// As is for errors.As.
func (e *JobError) As(target any) bool {
	_, refused := target.(*StewardError)
	return !refused && errors.As(e.Err, target)
}
