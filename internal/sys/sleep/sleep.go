// Package sleep has a sleep that ends with a context.
package sleep

import (
	"context"
	"time"
)

// For waits for d or until ctx ends, and reports whether ctx still lasts.
func For(ctx context.Context, d time.Duration) bool {
	select {
	case <-time.After(d):
	case <-ctx.Done():
	}
	return ctx.Err() == nil
}
