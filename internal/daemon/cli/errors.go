package cli

import "fmt"

// Exit codes that every subcommand shares. veche status has its own, finer ones.
const (
	OK     = 0
	Failed = 1
	Usage  = 2
)

// Error ends the program with an exit code. If the text is empty, nothing more is printed.
type Error struct {
	Code int
	Text string
}

// Error returns the text.
func (e *Error) Error() string { return e.Text }

// Failf returns the error of a command that could not do what it was called for.
func Failf(format string, args ...any) error {
	return &Error{Code: Failed, Text: fmt.Sprintf(format, args...)}
}

// Usagef returns the error of a wrong call or configuration.
func Usagef(format string, args ...any) error {
	return &Error{Code: Usage, Text: fmt.Sprintf(format, args...)}
}
