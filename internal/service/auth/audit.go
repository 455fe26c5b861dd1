package auth

import (
	"cmp"
	"context"
	"strings"
	"sync"
	"time"

	"google.golang.org/grpc/status"

	"veche/internal/service/api"
	"veche/internal/sys/secure"
)

// Audit logs who has changed what. more are further fields of the line.
func (g *Gate) Audit(c *Caller, what string, err error, more ...any) {
	outcome := "done"
	if err != nil {
		outcome = "failed: " + api.CleanText(status.Convert(err).Message(), outcomeShown)
	}
	g.log.Info("audit", append(g.auditFields(c, what, outcome), more...)...)
}

func (g *Gate) auditFields(c *Caller, what, outcome string) []any {
	who, role, from := cmp.Or(c.Name, secure.Nobody.String()), c.Role, ""
	if user := c.userName(); user != "" && role == secure.Nobody {
		who = user
	}
	if c.Addr != nil {
		from = c.Addr.String()
	} else { // this server itself
		who, role = g.name, secure.Member
	}
	return []any{"who", api.CleanName(who), "role", role.String(), "from", from, "what", what, "outcome", outcome}
}

// refusals limits the lines about requests that were refused: the first one of a client is
// logged at once, and later ones are counted.
type refusals struct {
	mu   sync.Mutex // guards: seen
	seen map[refusalKey]*refusal
}

type refusalKey struct {
	who        secure.Identity
	user, host string
}

type refusal struct {
	from   *Caller
	method string
	err    error
	more   int // since the last line
}

// add counts a refusal, and logs it unless its client had one a moment ago.
func (r *refusals) add(g *Gate, c *Caller, method string, err error) {
	g.refused.Add(1)
	key := refusalKey{who: c.Identity, user: c.userName(), host: c.host()}
	r.mu.Lock()
	if r.seen == nil {
		r.seen = map[refusalKey]*refusal{}
	}
	if _, ok := r.seen[key]; !ok && len(r.seen) >= refusalsMax {
		key = refusalKey{} // all others
	}
	before := r.seen[key]
	if before == nil {
		r.seen[key] = &refusal{}
	} else {
		before.from, before.method, before.err = c, method, err
		before.more++
	}
	r.mu.Unlock()
	if before == nil {
		g.auditRefusal(c, method, err, 1)
	}
}

func (g *Gate) auditRefusal(c *Caller, method string, err error, times int) {
	why, _, _ := strings.Cut(strings.TrimPrefix(strings.TrimPrefix(status.Convert(err).Message(), "veche: "), "etcdserver: "), ":") // without the advice
	fields := g.auditFields(c, method, "refused: "+why)
	g.log.Warn("audit", append(fields, "times", times)...)
}

// flush logs the refusals that were only counted. Clients without any are forgotten.
func (r *refusals) flush(g *Gate) {
	r.mu.Lock()
	var counted []refusal
	for key, n := range r.seen {
		if n.more == 0 {
			delete(r.seen, key)
			continue
		}
		counted = append(counted, *n)
		n.more = 0
	}
	r.mu.Unlock()
	for _, n := range counted {
		g.auditRefusal(n.from, n.method, n.err, n.more)
	}
}

// RunAudit logs refusals until ctx ends, and then the last ones.
func (g *Gate) RunAudit(ctx context.Context) {
	t := time.NewTicker(refusalsEvery)
	defer t.Stop()
	for {
		select {
		case <-t.C:
			g.refusals.flush(g)
		case <-ctx.Done():
			g.refusals.flush(g)
			return
		}
	}
}
