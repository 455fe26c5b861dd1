package network

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

// Goal: a race ends as early as its alternatives allow, and loses no result. Method: virtual time, with a lead of 1 s
// and a deadline after 9 s.
func TestRace_OutlastsSilentAndSlowAlternatives(t *testing.T) {
	for alternatives, want := range map[string]string{
		"good good":          "0 <nil> after 0s, discarded []",
		"bad bad good":       "2 <nil> after 0s, discarded []",
		"silent silent good": "2 <nil> after 2s, discarded []",
		"slow bad silent":    "0 <nil> after 8s, discarded []",
		"late good":          "1 <nil> after 1s, discarded [0]",
		"final good":         "0 final after 0s, discarded []",
		"slow final good":    "0 <nil> after 8s, discarded []",
		"silent bad":         "0 silent\nbad after 9s, discarded []",
	} {
		synctest.Test(t, func(t *testing.T) {
			ctx, cancel := context.WithTimeout(t.Context(), 9*time.Second)
			defer cancel()
			kinds, begun, discarded := strings.Fields(alternatives), time.Now(), []int{}
			first, err := Race[int]{
				Count: len(kinds), Lead: time.Second,
				Try:     func(ctx context.Context, i int) (int, error) { return i, attempt(ctx, kinds[i]) },
				IsFinal: func(_ int, err error) bool { return err.Error() == "final" },
				Discard: func(i int) { discarded = append(discarded, i) },
			}.Run(ctx)
			if got := fmt.Sprint(first, err, " after ", time.Since(begun), ", discarded ", discarded); got != want {
				t.Errorf("%s: got %q, want %q", alternatives, got, want)
			}
		})
	}
}

func attempt(ctx context.Context, kind string) error {
	switch kind {
	case "slow":
		<-time.After(8 * time.Second)
	case "silent", "late":
		<-ctx.Done()
	}
	if kind == "good" || kind == "slow" || kind == "late" {
		return nil
	}
	return errors.New(kind)
}
