package lifelane

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"maps"
	"math/rand/v2"
	"slices"
	"sync"
	"time"
)

// Lanes are the lanes of one steward. They are safe for concurrent use.
type Lanes struct {
	log     *slog.Logger
	keeping sync.Mutex // held during Keep

	mu      sync.Mutex // guards: all below
	armed   bool
	pockets [lanesMax]*pocket
	busy    []string            // the addresses that have a lane, or are being dialed
	refused map[string]refusals // by address
	told    bool                // a refusal was logged
}

// refusals are those of one server in a row.
type refusals struct{ since, retryAt time.Time }

// New returns lanes that are not armed. Their pockets stay open until the process ends.
func New(log *slog.Logger) (l *Lanes, err error) {
	l = &Lanes{log: log, refused: map[string]refusals{}}
	for i := range l.pockets {
		if l.pockets[i], err = newPocket(); err != nil {
			return nil, err
		}
	}
	return l, nil
}

// Arm sets whether the lanes end in good order when their last holder is gone. That holds from its return.
func (l *Lanes) Arm(armed bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if armed == l.armed {
		return
	}
	l.armed = armed
	for _, p := range l.pockets {
		p.arm(armed)
	}
}

// Keep keeps lanes for a lease until ctx ends, and then resets them. It waits for an earlier call to return.
func (l *Lanes) Keep(ctx context.Context, servers Servers, lease int64) {
	l.keeping.Lock()
	defer l.keeping.Unlock()
	var keepers sync.WaitGroup
	for _, p := range l.pockets {
		keepers.Go(func() {
			for pause := retryMin; ctx.Err() == nil; pause = min(2*pause, retryMax) {
				began := time.Now()
				if address, ok := l.claim(servers.Addresses()); ok {
					l.release(address, l.hold(ctx, p, servers, address, lease))
				}
				if time.Since(began) > silenceMax+retryMax {
					pause = retryMin // the lane has lasted
				}
				select {
				case <-time.After(pause):
				case <-ctx.Done():
				}
			}
		})
	}
	keepers.Wait()
}

// claim picks an address that has no lane and has not refused one lately.
func (l *Lanes) claim(addresses []string) (address string, ok bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	maps.DeleteFunc(l.refused, func(address string, _ refusals) bool { return !slices.Contains(addresses, address) })
	for _, i := range rand.Perm(len(addresses)) {
		if time.Now().After(l.refused[addresses[i]].retryAt) && !slices.Contains(l.busy, addresses[i]) {
			l.busy = append(l.busy, addresses[i])
			return addresses[i], true
		}
	}
	return "", false
}

// release frees an address whose lane has ended or failed.
func (l *Lanes) release(address string, err error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.busy = slices.DeleteFunc(l.busy, func(a string) bool { return a == address })
	l.log.Debug("a life lane has ended", "server", address, "err", err)
	why, refused := errors.AsType[refusal](err)
	if !refused {
		delete(l.refused, address)
		return
	}
	now := time.Now()
	since := cmp.Or(l.refused[address].since, now)
	l.refused[address] = refusals{since, now.Add(min(now.Sub(since), refusedMax))}
	if now.Sub(since) >= refusedBriefly && !l.told {
		l.told = true
		l.log.Info("a server takes no life lane, the connection that shows a crash at once; if the application is "+
			"killed together with its steward, the failover may take the TTL", "server", address, "why", string(why))
	}
}

// whileListed returns a context that ends once an address is no longer a server's. That of a container which is gone would be dialed for seconds.
func whileListed(ctx context.Context, servers Servers, address string) (context.Context, context.CancelFunc) {
	ctx, cancel := context.WithCancel(ctx)
	go func() {
		defer cancel()
		for ctx.Err() == nil && slices.Contains(servers.Addresses(), address) {
			time.Sleep(retryMin)
		}
	}()
	return ctx, cancel
}

// hold opens a lane, and has it in a pocket until it or ctx ends.
func (l *Lanes) hold(ctx context.Context, p *pocket, servers Servers, address string, lease int64) error {
	opening, opened := whileListed(ctx, servers, address)
	conn, tcp, err := open(opening, servers, address, lease)
	if opened(); err != nil {
		return err
	}
	defer conn.Close()
	defer context.AfterFunc(ctx, func() { conn.Close() })()

	l.mu.Lock()
	err = p.put(tcp)
	p.arm(l.armed)
	l.mu.Unlock()
	if err != nil {
		return err
	}
	l.log.Debug("a life lane is open", "server", address, "from", tcp.LocalAddr())
	_, err = conn.Read(make([]byte, 1)) // the server sends nothing but its end

	l.mu.Lock()
	defer l.mu.Unlock()
	p.empty()
	return err
}
