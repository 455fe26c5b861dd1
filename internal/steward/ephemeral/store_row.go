package ephemeral

import (
	"context"

	"veche/internal/daemon/config"
	"veche/internal/rules/founding/roster"
	"veche/internal/rules/founding/witness"
	"veche/internal/steward/postgres"
	"veche/internal/sys/secret"
)

// rowStore keeps the Roster in a row of PostgreSQL.
type rowStore struct {
	*postgres.Client
	secret *secret.Shared // nil if the candidate has keys of its own, or none
}

func openRow(c *config.Config) rowStore {
	w := c.Ephemeral.Witness
	return rowStore{postgres.Open(w.Database.(*postgres.Database), w.Name, &c.Platform), c.Secret.Shared}
}

func (s rowStore) read(ctx context.Context) (*reading, error) {
	row, err := s.Read(ctx, s.secret.Text())
	if err != nil {
		return nil, err
	}
	return &reading{
		Reading: witness.Reading{Roster: row.Roster, Version: row.Version, Revision: row.Revision, Copied: row.Copied},
		secret:  row.Secret,
		replace: func(ctx context.Context, r roster.Roster, secret string) (bool, error) {
			return outcome(s.Write(ctx, row, r, secret), postgres.ErrConflict)
		},
	}, nil
}

// FetchSecret takes the secret from the witness, for a further process of a candidate that shares one there.
func FetchSecret(ctx context.Context, c *config.Config) error {
	store := openRow(c)
	defer store.Close()
	read, err := store.read(ctx)
	if err == nil {
		store.secret.Replace(read.secret)
	}
	return err
}

// adoptSecret takes the secret of the cluster that a reading shows. The secret of a blank or copied row only lets
// the processes of a candidate meet, so it must not replace that of a cluster.
func (c *clerk) adoptSecret(read *reading) {
	ofCluster := !read.Roster.Blank() && !read.Copied
	if ofCluster || !c.hold.keyed {
		c.cfg.Secret.Shared.Replace(read.secret)
	}
	c.hold.keyed = c.hold.keyed || ofCluster
}

// newSecret returns the secret for a new cluster, which locks out all that knew an earlier one. It may be empty.
func (c *clerk) newSecret() string {
	if c.cfg.Secret.Shared == nil {
		return ""
	}
	return secret.New()
}
