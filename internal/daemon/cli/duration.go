package cli

import (
	"errors"
	"fmt"
	"strings"

	"github.com/spf13/pflag"
)

var errDuration = errors.New("it must be a number with the unit ms, s, m or h, like 500ms, 15s or 1h30m")

// ExplainDuration returns the error of a flag's value. If that is no duration, the result names the units instead.
func ExplainDuration(err error) error {
	// Neither package time nor pflag exports a type for this error.
	if text := fmt.Sprint(err); strings.HasPrefix(text, "time: ") || strings.HasPrefix(text, "must be a duration") {
		return errDuration
	}
	return err
}

// ExplainFlag is ExplainDuration for the error of a command line.
func ExplainFlag(err error) error {
	if e, ok := errors.AsType[*pflag.InvalidValueError](err); ok && errors.Is(ExplainDuration(e.Unwrap()), errDuration) {
		return fmt.Errorf("invalid argument %q for %q flag: %w", e.GetValue(), "--"+e.GetFlag().Name, errDuration)
	}
	return err
}
