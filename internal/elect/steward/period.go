package steward

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"strings"
	"time"

	"veche/internal/daemon/cli"
)

// A claim on a period is the value of a key without a lease. It begins with the time at which the
// claimant started, in a form that sorts like the time.
const (
	claimSuffix = ".claimed" // of the key; below the election's name, etcdctl would take it for a candidate
	claimPrefix = "at "
	claimFailed = ", failed with "
	claimLayout = "2006-01-02T15:04:05.000Z"
)

func claimAt(t time.Time) string { return claimPrefix + t.UTC().Format(claimLayout) }

// A bid is an attempt to claim the period of a time. It replaces only a claim from before a limit.
type bid struct{ at, limit time.Time }

// bids returns the attempts of a steward, in their order.
//
// Summer time can move a daily start from the first hour of a period into the last hour of the one before.
// So a start in that last hour may claim the next period, if the claim that it finds is from the first hour.
// It dates its claim as in winter. Periods of less than a day have no such hours.
func bids(began time.Time, length time.Duration) []bid {
	period := began.UTC().Truncate(length)
	all := []bid{{began, period}}
	left, gainMax := length-began.Sub(period), length/24
	if left > gainMax {
		return all
	}
	if gain := summerGain(began); left <= gain && gain <= gainMax {
		all = append(all, bid{began.Add(gain), period.Add(gain)})
	}
	return all
}

// summerGain returns by how much the zone of t is ahead of its winter time, which is its least offset within a year.
// Time.IsDST would not do, since the tables of Ireland and Morocco call their winter time so.
func summerGain(t time.Time) time.Duration {
	_, offset := t.Zone()
	least := offset
	for weeks := range 52 {
		_, then := t.AddDate(0, 0, -7*weeks).Zone()
		least = min(least, then)
	}
	return time.Duration(offset-least) * time.Second
}

// claimPeriod campaigns only if no other steward has claimed the period in which this one started.
// The claim comes first, so a crash loses a run and never repeats one.
func (c *command) claimPeriod() {
	key := c.Election + claimSuffix
	go func() {
		var found string
		for _, b := range bids(c.Began, c.OncePer) {
			own := fmt.Sprintf("%s by %s (%s)", claimAt(b.at), c.cfg.Name, rand.Text()[:10])
			var err error
			if found, err = c.client.Claim(c.ctx, key, own, claimPrefix, claimAt(b.limit)); err != nil {
				c.failUnlessEnded(c.ctx, fmt.Errorf("the key %q cannot be claimed: %w", key, err))
				return
			}
			if found == own {
				c.post(func() { c.claim = own; c.campaign() })
				return
			}
		}
		c.post(func() { c.end(c.claimedByAnother(key, found)) })
	}()
}

// claimedByAnother returns the result of a steward that has found another value in the key. An ordinary claim is no
// error.
func (c *command) claimedByAnother(key, found string) error {
	text, _, _ := strings.Cut(found, " by ")
	switch at, err := time.Parse(claimPrefix+claimLayout, text); {
	case err != nil:
		return &cli.Error{Code: ExitRefused, Text: fmt.Sprintf("--once-per needs the key %q, which has another value: %.100q", key, found)}
	case time.Until(at) > c.OncePer:
		return &cli.Error{Code: ExitRefused, Text: fmt.Sprintf("the job was claimed %.200q, which is more than a period ahead of this machine's clock; "+
			"correct the wrong clock, and if it was the other one, delete the key %q", found, key)}
	case strings.Contains(found, claimFailed):
		return &cli.Error{Code: ExitRefused, Text: fmt.Sprintf("the run of this period has failed: %.400q; "+
			"to allow another, delete the key %q", found, key)}
	}
	c.cfg.Log.Info("not running: this period is claimed", "election", c.Election, "claim", found)
	return nil
}

// recordFailure adds the exit code of a closed steward to its claim, unless that is 0. Otherwise a retry would report
// success. A later claim stays, since it sorts after this one with "!".
func (c *command) recordFailure() {
	failure, failed := errors.AsType[*cli.Error](cmp.Or(c.err, c.exit))
	if c.claim == "" || !failed {
		return
	}
	key, claim := c.Election+claimSuffix, c.claim
	failedClaim := fmt.Sprint(claim, claimFailed, failure.Code)
	if failure.Code == ExitLost {
		failedClaim += ", as after a lost term or a kill of veche elect"
	}
	c.claim, c.writes = "", true
	go func() {
		ctx, cancel := context.WithTimeout(c.ctx, attemptTime)
		defer cancel()
		if _, err := c.client.Claim(ctx, key, failedClaim, claimPrefix, claim+"!"); err != nil {
			c.cfg.Log.Warn("the failure is not recorded, so a retry in this period exits with 0", "err", err)
		}
		c.post(func() { c.writes = false })
	}()
}
