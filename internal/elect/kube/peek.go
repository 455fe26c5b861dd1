package kube

import (
	"context"
	"errors"
	"fmt"
)

// Peek is Read for an operator. It never creates the Lease.
func (c *Client) Peek(ctx context.Context) (*Lease, error) {
	l, err := c.callLease(ctx, request{verb: "get"})
	if errors.Is(err, errAbsent) {
		return nil, fmt.Errorf("the namespace %s has no Lease %s, so no candidate has used that name", c.Namespace, c.lease)
	}
	return l, err
}
