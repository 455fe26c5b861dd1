package ephemeral

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"os"
	"regexp"
	"strings"
	"syscall"
	"time"

	"veche/internal/daemon/cli"
	"veche/internal/rules/founding/diskless"
	"veche/internal/sys/endpoint"
	"veche/internal/sys/network"
	"veche/internal/sys/secure"
)

// statusPreface begins a connection for Statuses. TLS follows if there are keys, and then HTTP with JSON.
const statusPreface = "MUSTER1\n"

// A request is one half of an exchange of Statuses. The answer is a diskless.Status, or an error as text.
type request struct {
	Scope  string          // of the candidate that asks
	Status diskless.Status `json:"Card"`
	Holds  bool            // a leader may wait with its answer

	limit time.Duration // 0 for askMax
}

// scope returns what candidates must have in common. Addresses are reused, so one that was dialed may belong to another application.
func (n *Node) scope() string {
	const form = "%v of the namespace %s in --peers and the --cluster-token %q" // releases compare this text
	return fmt.Sprintf(form, n.cfg.Ephemeral.Witness, n.worker.api.Namespace, n.cfg.ClusterToken)
}

// leasePort matches the peer port in the scope of a Lease.
var leasePort = regexp.MustCompile(`^(kubernetes:[^: ]+):\d+ `)

// accepts reports whether another candidate's scope is this one's. Each may have its own peer port.
func (n *Node) accepts(scope string) bool {
	own := n.scope()
	return leasePort.ReplaceAllString(scope, "$1 ") == leasePort.ReplaceAllString(own, "$1 ")
}

// sharesWitness reports whether a scope names this candidate's witness.
func (n *Node) sharesWitness(scope string) bool {
	w := n.cfg.Ephemeral.Witness
	return strings.HasPrefix(scope, w.Label()+":")
}

// Dialer returns a function that connects to what a candidate serves to other candidates and to its secondary
// processes.
func Dialer(keys *secure.Keys) network.DialFunc {
	return keys.Dialer(func(ctx context.Context, kind, addr string) (net.Conn, error) {
		conn, err := network.DialWithin(ctx, dialMax, kind, addr)
		if err != nil {
			return nil, err
		}
		if _, err := io.WriteString(conn, statusPreface); err != nil {
			return nil, errors.Join(err, conn.Close())
		}
		return conn, nil
	})
}

func newStatusClient(keys *secure.Keys) *http.Client {
	return &http.Client{Transport: &http.Transport{DialContext: Dialer(keys), IdleConnTimeout: idleMax / 2, DisableCompression: true}}
}

// ask exchanges Statuses with the candidate at an address.
func (n *Node) ask(ctx context.Context, addr string, q request) diskless.Reply {
	q.Scope = n.scope()
	var asked diskless.Time
	n.step(func(now diskless.Time) { q.Status, asked = n.rules.Status(now), now })
	limit := cmp.Or(q.limit, askMax)
	if q.Holds {
		limit += time.Duration(diskless.Hold) * time.Millisecond
	}
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	r := diskless.Reply{Addr: addr}
	if err := n.post(ctx, addr, &q, &r.Status); err != nil {
		other, foreign := errors.AsType[otherScope](err)
		if foreign && n.sharesWitness(other.scope) { // the witness keeps the two clusters apart
			return diskless.Reply{Addr: addr, Error: n.explain(err), Distrusted: true}
		}
		return diskless.Reply{Addr: addr, Error: n.explain(err), Refused: errors.Is(err, syscall.ECONNREFUSED), Foreign: foreign, Distrusted: secure.IsRefusal(err)}
	}
	n.step(func(now diskless.Time) {
		n.rules.Inherit(asked, &r.Status)
		r = n.rules.Replied(now, addr, &r.Status)
	})
	return r
}

func (n *Node) post(ctx context.Context, addr string, q *request, answer *diskless.Status) error {
	urls, err := endpoint.Parse(addr)
	if err != nil {
		return err
	}
	body, err := json.Marshal(q)
	if err != nil {
		return err
	}
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, (&url.URL{Scheme: "http", Host: urls[0].Addr, Path: "/"}).String(), bytes.NewReader(body))
	if err != nil {
		return err
	}
	req.Header["Idempotency-Key"] = nil // it may be repeated if an idle connection has closed
	res, err := n.client.Do(req)
	if err != nil {
		return errors.Unwrap(err)
	}
	defer res.Body.Close()
	if body, err = io.ReadAll(io.LimitReader(res.Body, statusMax)); err != nil {
		return err
	}
	if res.StatusCode == http.StatusConflict {
		scope := cli.Printable(strings.TrimSpace(string(body)))
		return otherScope{fmt.Errorf("it has %.300s, and this candidate has %s", scope, q.Scope), scope}
	}
	if res.StatusCode != http.StatusOK || json.Unmarshal(body, answer) != nil || answer.ID == 0 {
		return errNoCandidate
	}
	return nil
}

// otherScope is the refusal of a candidate with other settings.
type otherScope struct {
	error
	scope string
}

var errNoCandidate = errors.New("it does not answer as a candidate with --witness")

// explain returns why an address has not answered, for a person.
func (n *Node) explain(err error) string {
	failed, isSystem := errors.AsType[*os.SyscallError](err)
	switch {
	case errors.Is(err, context.DeadlineExceeded) || os.IsTimeout(err):
		return "no answer in time"
	case errors.Is(err, io.EOF), errors.Is(err, syscall.ECONNRESET), strings.Contains(err.Error(), "malformed HTTP"):
		return "it closes the connection: it is ending, or has no --witness, or only one of the two has a secret"
	case isSystem:
		return failed.Err.Error()
	}
	return err.Error()
}

// serveStatuses answers another candidate.
func (n *Node) serveStatuses(w http.ResponseWriter, r *http.Request) {
	var q request
	if err := json.NewDecoder(http.MaxBytesReader(w, r.Body, statusMax)).Decode(&q); err != nil || q.Status.ID == 0 {
		http.Error(w, cmp.Or(err, errNoCandidate).Error(), http.StatusBadRequest)
		return
	}
	if !n.accepts(q.Scope) {
		http.Error(w, n.scope(), http.StatusConflict)
		return
	}
	_ = json.NewEncoder(w).Encode(n.answer(r.Context(), &q)) // the other side asks again
}

// answer returns this candidate's Status.
func (n *Node) answer(ctx context.Context, q *request) (status diskless.Status) {
	var holds bool
	arrived := n.now()
	var changed <-chan struct{}
	n.step(func(now diskless.Time) {
		n.rules.Hear(now, &q.Status)
		holds, changed = q.Holds && n.rules.Holds(now, &q.Status), n.changed
		if n.rules.Upkeep(now) != nil {
			n.wakeUp()
		}
	})
	if holds {
		select {
		case <-changed:
		case <-time.After(time.Duration(diskless.Hold) * time.Millisecond):
		case <-ctx.Done():
		}
	}
	n.step(func(now diskless.Time) {
		status = n.rules.Answer(now, &q.Status)
		n.rules.Held(now, now-arrived, &status)
	})
	return status
}
