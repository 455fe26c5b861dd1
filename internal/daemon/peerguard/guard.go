package peerguard

import (
	"bytes"
	"context"
	"crypto/x509"
	"encoding/json"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"slices"
	"sync"
	"time"

	"veche/host"
	"veche/internal/rules/trust"
	"veche/internal/service/api"
	"veche/internal/state/store"
	"veche/internal/sys/endpoint"
	"veche/internal/sys/secure"
	"veche/raft"
)

// Config configures a Guard.
type Config struct {
	Dir  string // the data directory
	Self raft.NodeID

	// PeerKeys and ClientKeys are nil without TLS. PeerFiles and ClientFiles are their settings.
	PeerKeys, ClientKeys   *secure.Keys
	PeerFiles, ClientFiles secure.Files
	PlainPort              bool // one of the addresses for peers has no TLS

	Initial  []raft.Member // the members that a founder or a newcomer was told of
	Restored []raft.NodeID // the members that a restore has listed
	AuthSeen uint64        // see trust.Cluster; a newcomer is told of it

	Status func() host.Status
	// Auth returns the users, and a context that ends when they change.
	Auth func() (*store.Auth, context.Context)
	// Dial connects to the requests of a peer port, whoever answers there.
	Dial api.PeerDialer
	Log  *slog.Logger
}

// A Guard decides who is a member at one peer port. It is safe for concurrent use.
type Guard struct {
	cfg     Config
	ctx     context.Context // canceled by Close
	cancel  context.CancelFunc
	tasks   sync.WaitGroup
	learned chan struct{} // has a value after a subject has changed

	mu         sync.Mutex // guards: all below
	members    map[raft.NodeID]*member
	subjects   map[raft.NodeID]string
	authSeen   uint64
	surveying  bool
	nextSurvey time.Time // before it, no survey begins
}

// New returns a Guard with what the data directory has recorded.
func New(cfg Config) *Guard {
	r := readRecord(cfg.Dir, cfg.Log)
	g := &Guard{cfg: cfg, learned: make(chan struct{}, 1), members: map[raft.NodeID]*member{}, subjects: r.Subjects, authSeen: max(r.AuthSeen, cfg.AuthSeen)}
	g.ctx, g.cancel = context.WithCancel(context.Background())
	for _, m := range cfg.Initial {
		g.keep(memberOf(&m))
	}
	return g
}

// Watch follows users and members until Close. It records what the Guard learns, logs its warnings,
// and calls drop, which must close the connections for which its argument returns an error.
func (g *Guard) Watch(drop func(judge func(net.Conn) error)) {
	g.tasks.Go(func() {
		tick := time.NewTicker(reviewEvery)
		defer tick.Stop()
		saved := recorder{dir: g.cfg.Dir, log: g.cfg.Log}
		var logged []string
		for {
			_, lasts := g.cfg.Auth()
			if g.judges() {
				g.completeSubjects()
				drop(g.review)
				saved.save(g.record())
			}
			logged = g.logWarnings(logged)
			select {
			case <-tick.C:
			case <-lasts.Done():
			case <-g.learned:
			case <-g.ctx.Done():
				return
			}
		}
	})
}

// Close ends all work in the background, and waits for that.
func (g *Guard) Close() error {
	g.mu.Lock() // so that no survey begins afterwards
	g.cancel()
	g.mu.Unlock()
	g.tasks.Wait()
	return nil
}

// Admit returns an error unless the other end of a connection may take part in Raft. dialed is the
// address that this server has dialed, or "" if it has accepted the connection.
func (g *Guard) Admit(conn net.Conn, dialed string) error {
	cert, err := g.certificateOf(conn)
	if cert == nil {
		return err
	}
	g.answered(dialed, cert)
	if !g.eventually(func() bool { return g.cluster(withRemoved).Judge(cert) == trust.Peer }) {
		return refusal(cert)
	}
	return nil
}

// review is Admit for a connection that is open. It does not wait.
func (g *Guard) review(conn net.Conn) error {
	cert, err := g.certificateOf(conn)
	if cert != nil && g.cluster(withRemoved).Judge(cert) != trust.Peer {
		return refusal(cert)
	}
	return err
}

// Dial connects to the requests of the member at a peer address.
func (g *Guard) Dial(ctx context.Context, address string) (net.Conn, error) {
	conn, err := g.cfg.Dial(ctx, address)
	if err != nil {
		return nil, err
	}
	cert, err := g.certificateOf(conn)
	if cert != nil {
		g.answered(address, cert)
		err = g.review(conn)
	}
	if err != nil {
		conn.Close()
		return nil, &net.OpError{Op: "dial", Net: conn.RemoteAddr().Network(), Addr: conn.RemoteAddr(), Err: err} // no request was sent
	}
	return conn, nil
}

// Permit returns an error unless the other end of a connection may send a request to the peer port.
func (g *Guard) Permit(conn net.Conn, r *http.Request) error {
	cert, err := g.certificateOf(conn)
	if cert == nil {
		return err
	}
	var c *trust.Cluster
	var verdict trust.Verdict
	asksStatus := r.Method == http.MethodGet && r.URL.Path == "/veche/v1/status"
	asksChange := r.Method == http.MethodPost && r.URL.Path == api.ChangePath
	g.eventually(func() bool {
		c = g.cluster(withoutRemoved)
		verdict = c.Judge(cert)
		return verdict == trust.Peer || verdict == trust.Newcomer && (asksStatus || asksChange)
	})
	if verdict == trust.Peer || verdict == trust.Newcomer && (asksStatus || asksChange && introduces(c, cert, r)) {
		return nil
	}
	return refusal(cert)
}

// introduces reports whether a request for a change is only that of a member which was added, and
// now starts. It replaces the body by what it has understood.
func introduces(c *trust.Cluster, cert *trust.Certificate, r *http.Request) bool {
	var q api.ChangeRequest
	if json.NewDecoder(io.LimitReader(r.Body, introductionMax)).Decode(&q) != nil || len(q.Changes) != 1 {
		return false
	}
	x := q.Changes[0]
	if x != (api.MemberChange{Kind: "update", ID: x.ID, Name: x.Name, Client: x.Client, Priority: x.Priority, Replaces: x.Replaces}) {
		return false
	}
	body, err := json.Marshal(&q)
	r.Body, r.ContentLength = io.NopCloser(bytes.NewReader(body)), int64(len(body))
	return err == nil && c.MayIntroduce(cert, raft.NodeID(x.ID), x.Name, raft.NodeID(x.Replaces))
}

func refusal(cert *trust.Certificate) error {
	return fmt.Errorf("the certificate %q is not that of a member, or of a user with the role root. A new or removed server needs etcdctl member add first. "+
		"If it is a member's, list the common names of all members in --peer-cert-allowed-cn", api.CleanName(cert.Subject()))
}

// certificateOf returns the facts about the certificate at the other end of a connection. It
// returns nil if there is none to judge, or with an error if the handshake has failed.
func (g *Guard) certificateOf(conn net.Conn) (*trust.Certificate, error) {
	secured, ok := conn.(*secure.Conn)
	if !ok || !g.judges() {
		return nil, nil
	}
	chain, err := secured.Certificates()
	if err != nil {
		return nil, err
	}
	return g.factsOf(chain), nil
}

// factsOf returns the facts about a chain of certificates, of which the first is the owner's.
func (g *Guard) factsOf(chain []*x509.Certificate) *trust.Certificate {
	leaf := chain[0]
	cert := &trust.Certificate{CommonName: leaf.Subject.CommonName, Hosts: secure.Hosts(leaf), Covers: func(address string) bool {
		urls, _ := endpoint.Parse(address) // one that cannot be read has no hosts
		return slices.ContainsFunc(urls, func(u endpoint.URL) bool {
			host, _ := u.HostPort()
			return u.IsSocket() || leaf.VerifyHostname(host) == nil
		})
	}}
	if g.cfg.ClientKeys != nil && g.cfg.ClientFiles.Verifies() {
		issued, admitted := g.cfg.ClientKeys.Trusts(chain, g.cfg.PeerKeys)
		cert.PeersOnly = !issued && g.cfg.PeerFiles.Authorities != "" // those of the system sign for anybody
		cert.Barred, cert.NamesUser = issued && !admitted, issued && g.cfg.ClientFiles.ClientAuth
	}
	return cert
}

func subjectOf(leaf *x509.Certificate) string {
	return (&trust.Certificate{CommonName: leaf.Subject.CommonName, Hosts: secure.Hosts(leaf)}).Subject()
}
