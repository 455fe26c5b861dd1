package main

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/spf13/pflag"

	"veche/internal/daemon/cli"
	"veche/internal/elect/backend"
	"veche/internal/rules/termhistory"
)

const alertFlag = "succeeded-within"

// checkAlert refuses a command line with which the alert makes no sense.
func (e *electionsCall) checkAlert(fs *pflag.FlagSet, names []string) error {
	switch {
	case !fs.Changed(alertFlag):
	case e.within <= 0:
		return cli.Usagef("--%s is %v; it must be positive, such as 25h", alertFlag, e.within)
	case len(names) == 0:
		return cli.Usagef("--%s needs the NAME of an election", alertFlag)
	case e.history || e.watch || e.output != "text":
		return cli.Usagef("--%s prints nothing, so it excludes --history, --watch and -o", alertFlag)
	}
	return nil
}

// alert returns an error unless the history shows that a command of an election has succeeded in time.
// Its silence means that all is well, so it also fails if it has no answer.
func (e *electionsCall) alert(ctx context.Context, name string) error {
	terms, err := e.terms(ctx, []string{name}, false)
	switch {
	case err == nil:
		return lackOfSuccess(name, terms, e.within)
	case ctx.Err() != nil:
		err = errors.New("this command was interrupted")
	case errors.Is(err, context.DeadlineExceeded):
		err = e.silence(ctx, err)
	case errors.Is(err, backend.ErrNoHistory):
		err = errors.New("this cluster keeps no history of terms, since it is etcd or an earlier release of Veche")
	}
	return cli.Failf("it is not known whether %q has succeeded: %v", name, err)
}

// lackOfSuccess returns nil if one of the terms, which begin with the newest, has succeeded within a time.
func lackOfSuccess(name string, terms []termhistory.Term, within time.Duration) error {
	success, last := "none is recorded", dateOf(termhistory.LastSuccess(terms))
	if !last.IsZero() {
		if time.Since(last) <= within {
			return nil
		}
		success = "the last was at " + dateText(last)
	}
	var run string
	switch {
	case len(terms) == 0:
		run = "No run is recorded either, so check the name"
	case terms[0].Succeeded():
		run = "No run has followed"
	case terms[0].Reason == "":
		run = fmt.Sprintf("A run on %q has lasted since %s", terms[0].Master, dateText(dateOf(terms[0].Since)))
	default:
		run = fmt.Sprintf("The last run was on %q: %s", terms[0].Master, cli.Printable(terms[0].Why()))
	}
	return cli.Failf("%q has had no success within %v, and %s. %s", name, within, success, run)
}
