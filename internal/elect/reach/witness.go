package reach

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"veche/internal/daemon/cli"
	"veche/internal/daemon/config"
	"veche/internal/elect/kube"
	"veche/internal/rules/founding/roster"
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
	w, err := config.ParseWitness(s.witness)
	if err != nil {
		return cli.Usagef("%s is not valid: %v", source, err)
	}
	return s.consult(ctx, t, w)
}

// consult fills in a target from a witness. If that names no cluster, a candidate on this machine may know why.
func (s *Setting) consult(ctx context.Context, t *Target, w config.Witness) error {
	limited, cancel := context.WithTimeout(ctx, s.Timeout)
	defer cancel()
	r, err := s.readLease(limited, t, w)
	if err != nil {
		return cli.Failf("%v", err)
	}
	if t.epoch = uint64(r.Epoch); s.flags.Changed("endpoints") {
		return nil
	}
	t.Endpoints, t.local = nil, address("127.0.0.1", w.Port)
	if r.Vacant() {
		if ctx, err = t.WithKeys(ctx); err != nil {
			return err
		}
		why := "either no candidate runs, or one is about to bootstrap a cluster, and its log says when"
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
	l, err := client.Peek(ctx)
	if err != nil {
		return nil, err
	}
	t.Witness = w.Label()
	return &l.Roster, nil
}
