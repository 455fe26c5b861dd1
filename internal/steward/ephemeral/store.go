package ephemeral

import (
	"context"
	"errors"

	"veche/internal/rules/founding/roster"
	"veche/internal/rules/founding/witness"
	"veche/internal/steward/kube"
)

// A reading is one version of the Roster.
type reading struct {
	witness.Reading

	// replace writes a Roster, if the store still has this version. After an error, the outcome is unknown.
	replace func(ctx context.Context, r roster.Roster) (replaced bool, err error)
}

func (c *clerk) readLease(ctx context.Context) (*reading, error) {
	l, err := c.api.Read(ctx)
	if err != nil {
		return nil, err
	}
	return &reading{
		Reading: witness.Reading{
			Roster: l.Roster, Version: l.Version(), Revision: l.Revision,
			Rival: l.Rival, RivalFor: l.RivalFor, Taken: l.Taken,
		},
		replace: func(ctx context.Context, r roster.Roster) (bool, error) {
			return outcome(c.api.Write(ctx, l, r), kube.ErrConflict)
		},
	}, nil
}

// outcome returns the results of reading.replace for the error of a write.
func outcome(err, conflict error) (replaced bool, _ error) {
	if errors.Is(err, conflict) {
		return false, nil
	}
	return err == nil, err
}
