package reach

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"time"

	"veche/internal/daemon/cli"
	"veche/internal/daemon/config"
	"veche/internal/rules/founding/roster"
	"veche/internal/steward/kube"
	"veche/internal/steward/postgres"
)

// AwaitMove returns the next target once the witness names another cluster or other voters, or nil if ctx ends.
func (s *Setting) AwaitMove(ctx context.Context, t *Target) *Target {
	for {
		select {
		case <-time.After(rereadEvery):
		case <-ctx.Done():
			return nil
		}
		next, err := s.Find(ctx, t.Endpoints)
		if err == nil && (next.epoch != t.epoch || !slices.Equal(next.Endpoints, t.Endpoints)) {
			return next
		}
	}
}

func (s *Setting) findWitness(ctx context.Context, t *Target, source string) (err error) {
	w := config.Witness{Name: cmp.Or(s.witnessName, os.Getenv(WitnessNameVariable)), Port: config.WitnessPort}
	if postgres.IsURL(s.witness) {
		w.Database, err = postgres.Parse(s.witness)
	} else {
		w, err = config.ParseWitness(s.witness)
	}
	if err != nil {
		return cli.Usagef("%s is not valid: %v", source, err)
	}
	return s.consult(ctx, t, w)
}

// consult fills in a target from a witness. If that names no cluster, a candidate on this machine may know why.
func (s *Setting) consult(ctx context.Context, t *Target, w config.Witness) error {
	read := s.readLease
	if w.Database != nil {
		read = s.readRow
	}
	limited, cancel := context.WithTimeout(ctx, s.Timeout)
	defer cancel()
	r, err := read(limited, t, w)
	if err != nil {
		return cli.Failf("%v", err)
	}
	if r.Epoch == roster.StoreEpoch && !r.Closed {
		return cli.Failf("the candidates of the witness %s now use the database as their store; "+
			"run veche elections with --store", t.Witness)
	}
	if t.epoch = uint64(r.Epoch); s.flags.Changed("endpoints") {
		return nil
	}
	t.Endpoints, t.local = nil, address("127.0.0.1", w.Port)
	if r.Vacant() {
		if ctx, err = t.WithKeys(ctx); err != nil {
			return err
		}
		why := "either no candidate runs, or one is about to found a cluster, and its log says when"
		return cli.Failf("the witness %s names no running cluster: %s", t.Witness, cmp.Or(t.Why(ctx), why))
	}
	for _, v := range r.All() {
		t.Endpoints = append(t.Endpoints, cli.Printable(v.Addr))
	}
	slices.Sort(t.Endpoints)
	t.Endpoints = slices.Compact(t.Endpoints)
	return nil
}

func (s *Setting) readLease(ctx context.Context, t *Target, w config.Witness) (*roster.Roster, error) {
	if s.Platform.Kubernetes().Host == "" {
		return nil, errors.New("a Lease can be read only in a pod; run this command with kubectl exec")
	}
	client, err := kube.Open(&s.Platform, w.Name, w.Port)
	if err != nil {
		return nil, err
	}
	defer client.Close()
	client.Creates = true // as the candidates do, so no error advises creating the Lease by hand
	l, err := client.Peek(ctx)
	if err != nil {
		return nil, err
	}
	t.Witness = w.Label()
	return &l.Roster, nil
}

func (s *Setting) readRow(ctx context.Context, t *Target, w config.Witness) (*roster.Roster, error) {
	named := w.Name != ""
	w.Name = cmp.Or(w.Name, s.Election)
	client := postgres.Open(w.Database.(*postgres.Database), w.Name, &s.Platform)
	defer client.Close()
	row, err := client.Peek(ctx)
	if err != nil {
		return nil, err
	}
	if row == nil {
		switch names, err := client.Names(ctx); {
		case err != nil:
			return nil, err
		case len(names) == 0:
			return nil, fmt.Errorf("the witness in %s is empty: no candidate has used it. "+
				"Check the URL, or use --store if the candidates do", w.Database)
		case named || len(names) > 1 || names[0] == "":
			return nil, fmt.Errorf("set --witness-name to one of the applications in %s: %s",
				w.Database, cli.Printable(strings.Join(names, ", ")))
		default:
			w.Name = names[0]
			return s.readRow(ctx, t, w)
		}
	}
	t.Witness, s.witnessName = cli.Printable(w.Label()), w.Name
	if len(s.given("tls", "secret-file", "cert")) == 0 {
		t.secret, t.origin = row.Secret, "the witness"
	}
	if row.Copied { // staging's copy has the voters and the secret of production
		return nil, fmt.Errorf("no cluster has renewed the witness %s since its database was started or copied; "+
			"if candidates run, try again in a few seconds", t.Witness)
	}
	return &row.Roster, nil
}
