package etcdclient

import (
	"context"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"veche/internal/elect/backend"
)

// These types are the same for all backends.
type (
	Subject = backend.Subject
	View    = backend.View
	Result  = backend.Result
)

// Cluster implements backend.Client.
func (c *Client) Cluster() uint64 { return c.Known().Cluster }

// Observer implements backend.Client.
func (c *Client) Observer(ttl time.Duration) backend.Observer { return NewObserver(c, ttl) }

// CatchUp returns at once, since a server sends each change as it happens.
func (*Client) CatchUp(context.Context) {}

// LeaseTTL implements backend.Client.
func (c *Client) LeaseTTL(ctx context.Context, lease int64) (time.Duration, error) {
	r, err := c.Lease(ctx, lease, false)
	return time.Duration(r.GetGrantedTTL()) * time.Second, err
}

// asRefusal turns the error of a write into a backend.Refusal if it is one.
func asRefusal(err error) error {
	switch status.Code(err) {
	case codes.InvalidArgument, codes.PermissionDenied, codes.ResourceExhausted:
		return backend.Refusal(status.Convert(err).Message())
	}
	return err
}
