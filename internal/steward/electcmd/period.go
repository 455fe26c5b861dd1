package electcmd

import (
	"errors"
	"regexp"
	"strconv"
	"time"
)

// A period is the value of --once-per: a duration that may also have days and weeks, as in 1d or 1w.
type period time.Duration

// daysOrWeeks matches a number with one of those units.
var daysOrWeeks = regexp.MustCompile(`[\d.]+[dw]`)

// String spells the period as Set reads it. Without a period it returns 0, so that --help shows no default.
func (p *period) String() string {
	if *p == 0 {
		return "0"
	}
	return time.Duration(*p).String()
}

// Type names the kind of value in --help.
func (p *period) Type() string { return "duration" }

// Set reads a period. Periods are counted in UTC, so each day has 24 hours.
func (p *period) Set(text string) error {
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
		return errors.New("it must be a number with the unit s, m, h, d or w, like 10m, 1d or 1w")
	}
	*p = period(d)
	return nil
}
