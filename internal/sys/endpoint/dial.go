package endpoint

import (
	"cmp"
	"context"
	"net"
	"time"
)

// attemptMax limits the dial of a URL that is not the last one of its address.
const attemptMax = 2 * time.Second

// Dial tries urls in turn, and returns the first connection or else the first error. A URL that
// does not answer leaves time for the following ones.
func Dial(ctx context.Context, urls []URL, dial func(context.Context, URL) (net.Conn, error)) (net.Conn, error) {
	var first error
	for k, u := range urls {
		attempt, cancel := ctx, func() {}
		if left := len(urls) - k; left > 1 {
			share := attemptMax
			if deadline, ok := ctx.Deadline(); ok {
				share = min(share, time.Until(deadline)/time.Duration(left))
			}
			attempt, cancel = context.WithTimeout(ctx, share)
		}
		conn, err := dial(attempt, u)
		cancel()
		if err == nil {
			return conn, nil
		}
		first = cmp.Or(first, err)
	}
	return nil, first
}
