package etcdclient

import (
	"context"
	"slices"
	"sync"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"golang.org/x/sync/errgroup"

	"veche/internal/rules/election"
)

// lookupsMax is how many leases are looked up at once.
const lookupsMax = 32

// Elections returns the names of all queues, sorted. It finds them by the keys of the leases, which
// are far fewer than all keys.
func (c *Client) Elections(ctx context.Context) ([]string, error) {
	leases, err := Call(ctx, c, func(ctx context.Context, conn Conn) (*pb.LeaseLeasesResponse, error) {
		return pb.NewLeaseClient(conn).LeaseLeases(ctx, &pb.LeaseLeasesRequest{})
	})
	if err != nil {
		return nil, err
	}
	var (
		mu    sync.Mutex // guards: names
		names []string
	)
	all, ctx := errgroup.WithContext(ctx)
	all.SetLimit(lookupsMax)
	for _, l := range leases.Value.GetLeases() {
		all.Go(func() error {
			r, err := c.Lease(ctx, l.GetID(), true)
			mu.Lock()
			defer mu.Unlock()
			for _, key := range r.GetKeys() {
				if name, ok := election.NameOf(string(key), l.GetID()); ok {
					names = append(names, name)
				}
			}
			return err
		})
	}
	err = all.Wait()
	slices.Sort(names)
	return slices.Compact(names), err
}
