package view

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"slices"
	"strings"
	"sync"
	"syscall"
	"time"

	"veche/internal/daemon/cli"
	"veche/internal/service/api"
	"veche/internal/sys/secure"
)

// maxStatusBytes bounds the answer of a member that is asked how it stands.
const maxStatusBytes = 1 << 20

// PeerHeardMax is how long ago a leader may have heard a member that it "sees":
// many heartbeats.
const PeerHeardMax = time.Second

// Member is the status of one member, or why it did not answer. Ids are in hex; an empty one
// means none.
type Member struct {
	Endpoint string
	Err      string // why it did not answer, if it did not; then only Name and ID may be known
	Refused  bool   // it has answered, but refuses the user or the certificate
	BadTLS   bool   // it listens, but one side does not accept the TLS or the certificate of the other
	Name, ID string

	Role                 string
	Confirmed            bool
	Fault                string
	Term                 uint64
	LeaderID, LeaderName string
	Commit, Applied      uint64
	Persisted, LastIndex uint64
	Elections            uint64
	LastContact          time.Duration // of a follower with its leader, of a leader with a majority; negative: never
	Voters               int
	Members              []Ref
	Peers                []Peer // on a leader

	Report *api.StatusReport // the whole answer; nil if there is none
}

// Ref is a member that another one names.
type Ref struct {
	ID, Name, ClientAddr string
	Learner              bool
}

// Peer is what a leader knows of another member.
type Peer struct {
	Name        string
	Match       uint64
	LastContact time.Duration
}

// Label returns the name of the member, or else its id.
func (v *Member) Label() string {
	switch {
	case v.Name != "":
		return v.Name
	case v.ID != "":
		return v.ID
	}
	return "?"
}

// Cluster is the one that the member belongs to; empty if it did not say.
func (v *Member) Cluster() string {
	if v.Report == nil {
		return ""
	}
	return v.Report.Cluster
}

// Damaged reports whether the member's disk lost entries.
func (v *Member) Damaged() bool { return v.Report != nil && v.Report.Standing == "damaged" }

// Waits reports whether the member applies nothing more because an entry has crashed it.
func (v *Member) Waits() bool { return v.Report != nil && v.Report.Held != 0 }

// CatchesUp reports whether the member receives or loads a snapshot, which may take long however few entries it lacks.
func (v *Member) CatchesUp() bool {
	return v.Report != nil && (v.Report.Fetching != nil || v.Report.Loading != nil)
}

// Hears counts the others of whom a leader has heard lately.
func (v *Member) Hears() int {
	n := 0
	for _, p := range v.Peers {
		if p.LastContact >= 0 && p.LastContact < PeerHeardMax {
			n++
		}
	}
	return n
}

// Fetch returns the status of the member at a client address.
func Fetch(ctx context.Context, endpoint string) Member {
	r, err := FetchReport(ctx, endpoint)
	if err != nil {
		return Member{Endpoint: endpoint, Err: PlainNetError(ctx, err), Refused: IsRefusal(err), BadTLS: isBadTLS(err)}
	}
	return Of(endpoint, r)
}

// FetchAll returns the status of the members at all endpoints, which are asked at once.
func FetchAll(ctx context.Context, endpoints []string, timeout time.Duration) []Member {
	views := make([]Member, len(endpoints))
	var all sync.WaitGroup
	for i, e := range endpoints {
		all.Go(func() {
			ctx, cancel := context.WithTimeout(ctx, timeout)
			defer cancel()
			views[i] = Fetch(ctx, e)
		})
	}
	all.Wait()
	return views
}

func FetchReport(ctx context.Context, endpoint string) (*api.StatusReport, error) {
	return fetchReport(ctx, endpoint, "")
}

func fetchReport(ctx context.Context, endpoint, query string) (*api.StatusReport, error) {
	req, err := api.NewRequest(ctx, http.MethodGet, endpoint, "/veche/v1/status"+query, nil)
	if err != nil {
		return nil, err
	}
	tr := api.MemberTransport(secure.FromContext(ctx))
	tr.DisableKeepAlives = true
	defer tr.CloseIdleConnections()
	resp, err := tr.RoundTrip(req)
	if err != nil {
		return nil, err
	}
	defer resp.Body.Close()
	body, err := io.ReadAll(io.LimitReader(resp.Body, maxStatusBytes))
	if err != nil {
		return nil, err
	}
	if resp.StatusCode == http.StatusBadRequest && strings.Contains(string(body), "TLS") {
		return nil, needsTLS(strings.TrimSpace(string(body)))
	}
	if resp.StatusCode != http.StatusOK {
		if err := errorIn(resp.StatusCode, body, api.UserOf(ctx)); err != nil {
			return nil, err
		}
		return nil, fmt.Errorf("it answered %q; is it the client port of a veche?", resp.Status)
	}
	var r api.StatusReport
	if err := json.Unmarshal(body, &r); err != nil || r.ID == 0 {
		return nil, errors.New("its answer is not a status; is it the client port of a veche?")
	}
	for k := range r.Members {
		if m := &r.Members[k]; r.PeerPorts && m.Client == "" && m.Started {
			m.Client = m.Peer
		}
	}
	return &r, nil
}

// Of returns the status of the member at an endpoint that sent a report.
func Of(endpoint string, r *api.StatusReport) Member {
	v := Member{
		Endpoint: endpoint, Name: cli.Printable(r.Name), ID: r.ID.String(),
		Role: cli.Printable(r.Role), Confirmed: r.Confirmed, Fault: cli.Printable(r.Fault), Term: r.Term,
		LeaderName: cli.Printable(r.Leader.Name),
		// The member counts what it applied a moment later than what is committed.
		Commit: max(r.Commit, r.Applied), Applied: r.Applied, Persisted: r.Persisted, LastIndex: r.LastIndex,
		Elections: r.Elections, LastContact: Milliseconds(r.LastContactMS), Report: r,
	}
	if r.Leader.ID != 0 {
		v.LeaderID = r.Leader.ID.String()
		if v.LeaderName == "" {
			v.LeaderName = v.LeaderID
		}
	}
	for _, m := range r.Members {
		v.Members = append(v.Members, Ref{ID: m.ID.String(), Name: cli.Printable(m.Name), ClientAddr: cli.Printable(m.Client), Learner: m.Learner})
		if !m.Learner {
			v.Voters++
		}
	}
	for _, p := range r.Peers {
		v.Peers = append(v.Peers, Peer{Name: cli.Printable(p.Name), Match: p.Match, LastContact: Milliseconds(p.LastContactMS)})
	}
	if v.Role == RoleLeader {
		v.LastContact = v.majorityContact()
	}
	return v
}

// majorityContact is how long ago the last of the others that a majority takes
// was heard.
func (v *Member) majorityContact() time.Duration {
	need := (v.Voters/2 + 1) - 1 // itself counts
	if need == 0 {
		return 0
	}
	worst := time.Duration(-1)
	for _, p := range v.Peers {
		heard := 0
		for _, q := range v.Peers {
			if q.LastContact >= 0 && q.LastContact <= p.LastContact {
				heard++
			}
		}
		if p.LastContact >= 0 && heard >= need && (worst < 0 || p.LastContact < worst) {
			worst = p.LastContact
		}
	}
	return worst
}

func Milliseconds(ms int64) time.Duration {
	if ms < 0 {
		return -1
	}
	return time.Duration(ms) * time.Millisecond
}

// PlainNetError returns in plain words why a member did not answer.
func PlainNetError(ctx context.Context, err error) string {
	var ne net.Error
	switch {
	case ctx.Err() != nil, errors.Is(err, os.ErrDeadlineExceeded), errors.As(err, &ne) && ne.Timeout():
		return "no answer in time"
	case errors.Is(err, syscall.ECONNREFUSED):
		return "nobody listens there"
	case errors.Is(err, syscall.ECONNRESET), errors.Is(err, io.EOF), errors.Is(err, io.ErrUnexpectedEOF):
		return Closed
	}
	if e, ok := errors.AsType[*net.OpError](err); ok {
		return cli.Printable(e.Err.Error())
	}
	return cli.Printable(err.Error())
}

// AgreedLeader returns the position of the one confirmed leader that at least
// majority members follow in its term, or -1.
func AgreedLeader(views []Member, majority int) int {
	for i, v := range views {
		if v.Err != "" || v.Role != RoleLeader || !v.Confirmed {
			continue
		}
		follow := 0
		for _, w := range views {
			if w.Err == "" && w.Term == v.Term && w.LeaderID == v.ID {
				follow++
			}
		}
		if follow >= majority {
			return i
		}
	}
	return -1
}

// AllFollow reports whether all members follow one confirmed leader and may vote.
// While one may not vote yet, the loss of another can cost the majority.
func AllFollow(views []Member) bool {
	return AgreedLeader(views, len(views)) >= 0 && !slices.ContainsFunc(views, func(v Member) bool {
		return v.Report == nil || v.Report.Standing != "admitted"
	})
}
