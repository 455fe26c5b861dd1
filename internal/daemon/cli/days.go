package cli

import (
	"errors"
	"regexp"
	"strconv"
	"time"
)

// A LongDuration is the value of a flag such as --once-per. It may also have days and weeks, as in 1d or 1w.
type LongDuration time.Duration

// daysOrWeeks matches a number with one of those units.
var daysOrWeeks = regexp.MustCompile(`[\d.]+[dw]`)

// String spells the duration as Set reads it. It gives 0 no unit, so that --help shows no default.
func (l *LongDuration) String() string {
	if *l == 0 {
		return "0"
	}
	return time.Duration(*l).String()
}

// Type names the kind of value in --help.
func (l *LongDuration) Type() string { return "duration" }

// Set reads a duration. Periods are counted in UTC, so each day has 24 hours.
func (l *LongDuration) Set(text string) error {
	d, err := time.ParseDuration(daysOrWeeks.ReplaceAllStringFunc(text, func(part string) string {
		n, err := strconv.ParseFloat(part[:len(part)-1], 64)
		if err != nil {
			return part
		} else if part[len(part)-1] == 'w' {
			n *= 7
		}
		return strconv.FormatFloat(24*n, 'f', 9, 64) + "h"
	}))
	if err != nil {
		return errors.New("it must be a number with the unit ms, s, m, h, d or w, like 10m, 1d or 1w")
	}
	*l = LongDuration(d)
	return nil
}
