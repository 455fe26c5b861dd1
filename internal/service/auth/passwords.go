package auth

import (
	"bytes"
	"context"
	"crypto/hmac"
	"crypto/rand"
	"crypto/sha256"
	"hash/maphash"
	"runtime"
	"sync"
	"time"

	"golang.org/x/crypto/bcrypt"

	"veche/internal/state/store"
)

// passwords hashes and verifies passwords, on at most half of the processors.
//
// Clients that must wait form a line for each address and user, and the lines take turns. A password
// that was right is remembered as a MAC, so that a client that logs in for each connection waits in
// no line.
type passwords struct {
	cost    int
	compare func(hash, password []byte) error
	workers chan struct{} // has a value for each hash that is being computed
	key     []byte        // of the MACs
	seed    maphash.Seed

	mu      sync.Mutex // guards all below
	known   map[string]*knownPassword
	lines   map[lineKey]*line
	waiting int
}

// A knownPassword is the last password of a user that was right.
type knownPassword struct {
	hash, mac []byte
	// paused is until when the answers for each group of addresses are held back. Without that, a
	// guess that is not accepted at once would be known to be wrong, at no cost.
	paused [guessGroups]time.Time
}

type lineKey struct{ host, user string } // all users that do not exist share ""

type line struct {
	first   chan struct{} // has a value while a client waits for a worker, or has one
	waiting int
}

func newPasswords(cost int) *passwords {
	return &passwords{
		cost: cost, compare: bcrypt.CompareHashAndPassword, workers: make(chan struct{}, max(1, runtime.GOMAXPROCS(0)/2)),
		key: []byte(rand.Text()), seed: maphash.MakeSeed(), known: map[string]*knownPassword{}, lines: map[lineKey]*line{},
	}
}

// hash returns the hash of a new password.
func (p *passwords) hash(ctx context.Context, host, password string) (hash []byte, err error) {
	if len(password) > passwordBytesMax {
		return nil, bcrypt.ErrPasswordTooLong
	}
	err = p.inTurn(ctx, lineKey{host, store.Root}, func() (err error) {
		hash, err = bcrypt.GenerateFromPassword([]byte(password), p.cost)
		return err
	})
	return hash, err
}

// verify returns ErrLoginFailed unless password is that of u. If u is nil, that takes as long.
func (p *passwords) verify(ctx context.Context, host string, u *store.User, password string) error {
	if u == nil || u.NoPassword || len(u.Hash) == 0 {
		return p.inTurn(ctx, lineKey{host: host}, func() error {
			_, _ = bcrypt.GenerateFromPassword(nil, p.cost) // only its time matters
			return ErrLoginFailed
		})
	}
	sum := hmac.New(sha256.New, p.key)
	sum.Write([]byte(password))
	mac := sum.Sum(nil)
	right, pause := p.guess(host, u, mac)
	if pause > 0 {
		select {
		case <-time.After(pause):
		case <-ctx.Done():
			return ctx.Err()
		}
	}
	if right {
		return nil
	}
	return p.inTurn(ctx, lineKey{host, u.Name}, func() error {
		if p.knows(u, mac) { // from a client before it in the line
			return nil
		}
		if p.compare(u.Hash, []byte(password)) != nil {
			return ErrLoginFailed
		}
		p.remember(u, mac)
		return nil
	})
}

// guess reports whether mac is that of the known password of u, and for how long the answer must be
// held back. After too many wrong guesses it reports false without looking.
func (p *passwords) guess(host string, u *store.User, mac []byte) (right bool, pause time.Duration) {
	p.mu.Lock()
	defer p.mu.Unlock()
	k := p.known[u.Name]
	if k == nil || !bytes.Equal(k.hash, u.Hash) {
		return false, 0
	}
	until := &k.paused[maphash.String(p.seed, host)%guessGroups]
	if pause = max(0, time.Until(*until)); pause > guessPauseMax {
		return false, 0
	}
	if right = hmac.Equal(k.mac, mac); !right {
		*until = time.Now().Add(pause + guessPause)
	}
	return right, pause
}

func (p *passwords) knows(u *store.User, mac []byte) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	k := p.known[u.Name]
	return k != nil && bytes.Equal(k.hash, u.Hash) && hmac.Equal(k.mac, mac)
}

func (p *passwords) remember(u *store.User, mac []byte) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if len(p.known) >= knownPasswordsMax {
		clear(p.known)
	}
	p.known[u.Name] = &knownPassword{hash: u.Hash, mac: mac}
}

// inTurn calls f when it is the turn of a line and a worker is free.
func (p *passwords) inTurn(ctx context.Context, key lineKey, f func() error) error {
	l := p.join(key)
	if l == nil {
		return ErrTooManyLogins
	}
	defer p.leave(key, l)
	for _, place := range []chan struct{}{l.first, p.workers} {
		select {
		case place <- struct{}{}:
			defer func() { <-place }()
		case <-ctx.Done():
			return ctx.Err()
		}
	}
	return f()
}

// join adds a client to a line, or returns nil if too many wait. Short lines have a reserve.
func (p *passwords) join(key lineKey) *line {
	p.mu.Lock()
	defer p.mu.Unlock()
	l := p.lines[key]
	if l == nil {
		l = &line{first: make(chan struct{}, 1)}
	}
	if p.waiting >= loginsMax || p.waiting >= loginsMax/2 && l.waiting >= shortLine {
		return nil
	}
	p.lines[key] = l
	l.waiting++
	p.waiting++
	return l
}

func (p *passwords) leave(key lineKey, l *line) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.waiting--
	if l.waiting--; l.waiting == 0 {
		delete(p.lines, key)
	}
}
