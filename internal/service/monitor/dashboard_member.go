package monitor

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"io"
	"net/http"
	"strconv"
	"time"

	"veche/host"
	"veche/internal/service/api"
	"veche/internal/state/store"
	"veche/raft"
)

// serveLook serves GET /veche/v1/look?after=ID.
func (s *Monitor) serveLook(w http.ResponseWriter, r *http.Request) {
	api.WriteJSON(w, http.StatusOK, s.look(r.URL.Query().Get("after")))
}

// look returns the state of this member and its events after an id.
func (s *Monitor) look(after string) *api.LookReport {
	st := s.cfg.Service.State()
	r := &api.LookReport{
		Now: time.Now().UTC(), Status: s.statusReport(&st), Transferee: api.ID(st.Transferee),
		LeftMS: milliseconds(raft.Duration(max(st.Deadline-st.Now, 0))), DrawnMS: milliseconds(st.TimeoutDrawn),
		Log: make([]api.LogEntry, 0, len(st.Tail)), Heard: make([]api.HeardReport, 0, len(st.Heard)),
	}
	for k := range st.Tail {
		r.Log = append(r.Log, logEntry(&st.Tail[k]))
	}
	for _, h := range st.Heard {
		r.Heard = append(r.Heard, api.HeardReport{ID: api.ID(h.From), AgoMS: elapsedMS(st.Now, h.At), Messages: h.Messages, Appends: h.Appends, Entries: h.Entries})
	}
	for _, b := range st.Ballots {
		r.Ballots = append(r.Ballots, api.BallotReport{ID: api.ID(b.ID), Verdict: verdictName(b.Verdict), Reason: b.Reason.Word()})
	}
	var fresh bool
	r.LeasesReport, fresh = s.leases.Get()
	if r.Protected = s.protected(); st.Replaying || !fresh { // the rest of the log may enable it
		hideKeys(r)
	}
	r.QueuesCut = r.QueuesCut || !fresh
	s.addEvents(r, st.Names(), after)
	return r
}

// protected reports whether authentication is enabled on this member.
func (s *Monitor) protected() bool { return s.cfg.Service.Auth().Enabled }

// hideKeys removes the keys and values from a look.
func hideKeys(r *api.LookReport) {
	for k := range r.Log {
		r.Log[k].Key = ""
	}
	r.Queues, r.MasterChanges, r.Vacant, r.VacantCut = nil, nil, nil, false
}

func verdictName(v raft.Verdict) string {
	switch v {
	case raft.BallotGranted:
		return "granted"
	case raft.BallotRefused:
		return "refused"
	}
	return "unknown"
}

// addEvents adds the events after an id.
func (s *Monitor) addEvents(r *api.LookReport, names map[raft.NodeID]string, after string) {
	from, known := s.cfg.Journal.resume(after)
	if after != "" && !known {
		r.Missed = -1
	}
	r.Last = s.cfg.Journal.id(from)
	for len(r.Events) < LookEventsMax {
		entries, missed, _ := s.cfg.Journal.after(from)
		if len(entries) == 0 {
			return
		}
		if after != "" && r.Missed == 0 {
			r.Missed = int64(missed)
		}
		for _, e := range entries {
			from, r.Last = e.Number, s.cfg.Journal.id(e.Number)
			r.Events = append(r.Events, api.SeenEvent{ID: r.Last, EventReport: eventReport(e, names)})
		}
	}
}

// logEntry describes an entry. Of a command it shows the key, never a value.
func logEntry(e *raft.Entry) api.LogEntry {
	l := api.LogEntry{Index: uint64(e.Index), Term: uint64(e.Term), Kind: "other"}
	switch e.Kind {
	case raft.EntryCommand:
		l.Kind, l.Key = "command", commandKey(e.Data)
	case raft.EntryNoop:
		l.Kind = "noop"
	case raft.EntryConfig:
		l.Kind = "config"
	}
	return l
}

// commandKey returns the operation and key of a command: "put a", "delete b …".
func commandKey(data []byte) string {
	if len(data) > LookCommandMax {
		return "…" // too costly to decode
	}
	command, err := host.Command(data)
	if err != nil {
		return ""
	}
	c, err := store.Decode(command)
	if err != nil {
		return ""
	}
	switch {
	case c.Put != nil:
		return "put " + shortKey(c.Put.Key)
	case c.DeleteRange != nil && len(c.DeleteRange.End) > 0:
		return "delete " + shortKey(c.DeleteRange.Key) + " …"
	case c.DeleteRange != nil:
		return "delete " + shortKey(c.DeleteRange.Key)
	case c.Txn != nil:
		return "txn"
	case c.Compact != nil:
		return "compact"
	case c.Raise != nil:
		return "raise the revision"
	case c.LeaseGrant != nil:
		return "grant lease " + leaseName(c.LeaseGrant.ID)
	case c.LeaseGrantMillis != nil:
		return "grant lease " + leaseName(c.LeaseGrantMillis.ID)
	case c.LeaseRevoke != nil:
		return "revoke lease " + leaseName(c.LeaseRevoke.ID)
	case c.LeaseRenew != nil, c.LeaseKeep != nil:
		return "renew leases"
	case c.LeaseClose != nil:
		return "close leases"
	case c.Tick != nil, c.LeaseLapse != nil:
		return "tick"
	case c.Quota != nil:
		return "set the quota"
	case c.Loss != nil:
		return "record lost values"
	case c.AuthChange != nil:
		return "change users or roles"
	}
	return ""
}

// leaseName returns the id of a lease as etcdctl prints it.
func leaseName(id store.Lease) string { return strconv.FormatInt(int64(id), 16) }

// shortKey returns a printable key. It cuts a long one at the front, since keys differ
// more at the end.
func shortKey(key []byte) string {
	s := []rune(string(key[max(0, len(key)-keyBytesShown):]))
	if cut := len(key) > keyBytesShown || len(s) > KeyShown; cut {
		s = append([]rune{'…'}, s[max(0, len(s)-KeyShown):]...)
	}
	return api.CleanName(string(s))
}

// The reasons why a member's look could not be fetched. The page has a text for each.
var (
	errNoAddress     = errors.New("no_address")     // the member has not published a client address
	errNoAnswer      = errors.New("no_answer")      // no connection, or it broke
	errNotInTime     = errors.New("not_in_time")    // the request timed out
	errNotUnderstood = errors.New("not_understood") // the answer is not a LookReport, or too large
	errOtherMember   = errors.New("someone_else")   // another member, or one of another cluster
)

// fetchLook requests the look of a member at its peer port or client address. The error is one of
// the above.
func fetchLook(ctx context.Context, tr http.RoundTripper, at *DashboardMember, after string) (*api.LookReport, error) {
	address := cmp.Or(at.asked, at.Client)
	if address == "" {
		return nil, errNoAddress
	}
	ctx, cancel := context.WithTimeout(ctx, lookTimeout)
	defer cancel()
	req, err := api.NewRequest(ctx, http.MethodGet, address, api.LookPath, nil)
	if err != nil {
		return nil, errNoAddress
	}
	q := req.URL.Query()
	q.Set("after", after)
	req.URL.RawQuery = q.Encode()
	res, err := tr.RoundTrip(req) // does not follow redirects
	if err != nil {
		return nil, lookError(ctx)
	}
	defer res.Body.Close()
	body, err := io.ReadAll(io.LimitReader(res.Body, LookBytesMax))
	if err != nil {
		return nil, lookError(ctx)
	}
	var r api.LookReport
	if res.StatusCode != http.StatusOK || json.Unmarshal(body, &r) != nil {
		return nil, errNotUnderstood
	}
	if at.Cluster != "" && r.Status.Cluster != at.Cluster || r.Status.ID != at.ID {
		return nil, errOtherMember
	}
	if len(r.Events) > LookEventsMax+StreamBatch || len(r.Log) > LookRowsMax || len(r.Heard) > LookRowsMax || len(r.Queues) > LookRowsMax || len(r.Status.Members) > LookRowsMax || len(r.Status.Differences) > LookRowsMax {
		return nil, errNotUnderstood
	}
	r.MasterChanges = r.MasterChanges[:min(len(r.MasterChanges), LookRowsMax)]
	r.Vacant = r.Vacant[:min(len(r.Vacant), LookRowsMax)]
	return &r, nil
}

func lookError(ctx context.Context) error {
	if errors.Is(ctx.Err(), context.DeadlineExceeded) {
		return errNotInTime
	}
	return errNoAnswer
}
