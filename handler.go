package veche

import (
	"bytes"
	"encoding/json"
	"fmt"
	"net/http"
	"path"
	"strconv"
	"strings"
	"time"

	"veche/host"
	"veche/internal/sys/keyfile"
	"veche/raft"
)

// Handler returns a handler for monitoring this member. It looks only at the last element of a
// request's path, so it can be mounted under any prefix:
//
//	health   200 if Status.Problem is empty, else 503; for monitors
//	readyz   like health, but a slow member fails only if others do better; for readiness probes
//	livez    200 until the member stops, then 503; for liveness probes
//	status   Status as JSON
//	metrics  metrics in Prometheus's text format
//
// Like Status, it waits for nothing. It changes nothing and authenticates no client; its answers
// show the names and addresses of members, and errors.
func (n *Node) Handler() http.Handler { return http.HandlerFunc(n.serveHTTP) }

func (n *Node) serveHTTP(w http.ResponseWriter, r *http.Request) {
	w.Header().Set("Cache-Control", "no-store")
	w.Header().Set("X-Content-Type-Options", "nosniff")
	if r.Method != http.MethodGet && r.Method != http.MethodHead {
		w.Header().Set("Allow", "GET, HEAD")
		http.Error(w, "use GET", http.StatusMethodNotAllowed)
		return
	}
	s := n.host.Status()
	status := n.statusOf(&s)
	switch path.Base(r.URL.Path) {
	case "health":
		writeHealth(w, status.Problem)
	case "readyz":
		writeHealth(w, unready(&s, &status))
	case "livez":
		if status.Role != RoleStopped {
			status.Problem = "" // a restart brings no leader back, and begins a replay again
		}
		writeHealth(w, status.Problem)
	case "status":
		writeJSON(w, http.StatusOK, status)
	case "metrics":
		var m metrics
		m.member(&s, &status)
		m.peers(&status)
		m.verdict(&s)
		m.certificates(n.keys.Validities())
		w.Header().Set("Content-Type", "text/plain; version=0.0.4; charset=utf-8")
		_, _ = m.WriteTo(w) // fails only if the client has gone
	default:
		http.Error(w, "not found; the path must end in health, readyz, livez, status or metrics", http.StatusNotFound)
	}
}

// writeHealth answers as the service's /health does.
func writeHealth(w http.ResponseWriter, problem string) {
	code := http.StatusOK
	if problem != "" {
		code = http.StatusServiceUnavailable
	}
	writeJSON(w, code, map[string]string{"health": strconv.FormatBool(problem == ""), "reason": problem})
}

func writeJSON(w http.ResponseWriter, code int, v any) {
	w.Header().Set("Content-Type", "application/json")
	w.WriteHeader(code)
	_ = json.NewEncoder(w).Encode(v) // fails only if the client has gone
}

// metrics is a page in Prometheus's text format. A metric that the service has too has the same name.
type metrics struct {
	bytes.Buffer
	family string // the name of the latest sample
}

// member writes the metrics of the member itself.
func (m *metrics) member(s *host.Status, status *Status) {
	m.gauge("veche_healthy", "1 when this member knows no reason why it could not serve.", bit(status.Problem == ""))
	m.gauge("etcd_server_has_leader", "1 when a leader is known.", bit(status.Leader != ""))
	m.gauge("etcd_server_is_leader", "1 when this member leads.", bit(status.Role == RoleLeader))
	m.gauge("etcd_server_is_learner", "1 when this member is a learner.", bit(s.Brief().Learner))
	m.counter("etcd_server_leader_changes_seen_total", "Leader changes that this member has seen.", status.LeadersSeen)
	m.gauge("etcd_server_proposals_committed_total", "Index up to which the log is committed.", float64(status.Committed))
	m.gauge("etcd_server_proposals_applied_total", "Index up to which the log is applied.", float64(status.Applied))
	m.gauge("veche_raft_term", "Term of this member.", float64(status.Term))
	m.gauge("veche_raft_role", "1 for this member's current role.", 1, "role", string(status.Role))
	m.gauge("veche_raft_leader_confirmed", "1 when this member leads and a majority confirmed it recently.", bit(status.Role == RoleLeader && s.Confirmed))
	m.counter("veche_raft_elections_total", "Elections that this member has started.", s.Elections)
	m.gauge("veche_raft_election_timeout_seconds", "Smallest election timeout in force.", status.ElectionTimeout.Seconds())
	m.gauge("veche_raft_last_index", "Last entry of the log.", float64(s.LastIndex))
	m.gauge("veche_raft_persisted_index", "Last entry that is durable here.", float64(s.Persisted))
	m.gauge("veche_raft_log_bytes", "Size of the retained log.", float64(s.LogBytes))
	m.gauge("veche_raft_log_bytes_max", "Size of the log beyond which writes are refused.", float64(s.LogBytesMax))
	m.gauge("veche_raft_damaged",
		"1 when the disk has lost entries, so that this member does not count towards the quorum.",
		bit(s.Standing == raft.Damaged))
	m.gauge("veche_host_commands_unsettled", "Commands of this member's clients whose result is not known yet.", float64(s.Unsettled))
	m.gauge("veche_host_reads_waiting", "Linearizable reads in progress.", float64(s.Reads))
	m.gauge("veche_host_apply_backlog", "Entries that are committed and not handed to the state machine.", float64(s.Backlog))
	m.counter("veche_wal_syncs_total", "Syncs of the log.", s.Syncs)
	m.counter("veche_wal_records_total", "Records written to the log.", s.Records)
}

// verdict writes which members make no progress.
func (m *metrics) verdict(s *host.Status) {
	v := &s.Verdict
	m.gauge("veche_writes_blocked", "1 while writes wait, since no quorum stores them in time.", bit(v.Blocked))
	m.gauge("veche_progress_relieved",
		"1 while this member reports itself as not ready, since it is stuck, behind or slow and others are healthy.",
		bit(v.Relieved))
	for _, f := range v.Findings {
		member, _ := s.Config.Member(f.Member)
		m.gauge("veche_member_waited_seconds", "How long work has waited at a member that is stuck, behind or slow. The cause is deleted, disk, state_machine, link, behind or slow.",
			time.Duration(f.Waited).Seconds(), "member", strconv.FormatUint(uint64(f.Member), 16), "name", member.Name, "cause", f.Cause.String())
	}
}

// peers writes what is known of the other members. The samples of a metric must be together.
func (m *metrics) peers(status *Status) {
	var followers []MemberStatus
	for _, p := range status.Members {
		if p.Name == status.Leader && !p.LastHeard.IsZero() {
			m.gauge("veche_raft_leader_contact_seconds", "Seconds since the last message from the leader.", time.Since(p.LastHeard).Seconds())
		}
		if p.LagKnown && p.Name != status.Name {
			followers = append(followers, p)
		}
	}
	for _, p := range followers {
		m.gauge("veche_peer_lag_entries", "Entries that the peer is not known to hold.", float64(p.Lag), "to", p.Name)
	}
	for _, p := range followers {
		m.gauge("veche_peer_round_trip_seconds", "Smoothed time of a message to the peer and back.", p.RoundTrip.Seconds(), "to", p.Name)
	}
	for _, p := range followers {
		if !p.LastHeard.IsZero() {
			m.gauge("veche_peer_contact_seconds", "Seconds since the last reply from the peer.", time.Since(p.LastHeard).Seconds(), "to", p.Name)
		}
	}
}

// certificates writes the dates of the certificates.
func (m *metrics) certificates(all []keyfile.Validity) {
	for _, v := range all {
		m.gauge("veche_certificate_expiry_timestamp_seconds", "When a certificate that this member depends on expires, in seconds since 1970.",
			float64(v.Expiry.Unix()), "file", v.File, "kind", string(v.Place), "subject", v.Subject)
	}
	for _, v := range all {
		m.gauge("veche_certificate_start_timestamp_seconds", "When a certificate that this member depends on became valid, in seconds since 1970.",
			float64(v.Start.Unix()), "file", v.File, "kind", string(v.Place), "subject", v.Subject)
	}
}

// gauge writes a sample. labels are pairs of a name and a value.
func (m *metrics) gauge(name, help string, v float64, labels ...string) {
	m.describe(name, help, "gauge")
	var pairs []string
	for ; len(labels) > 0; labels = labels[2:] {
		escape := strings.NewReplacer(`\`, `\\`, `"`, `\"`, "\n", `\n`)
		pairs = append(pairs, labels[0]+`="`+escape.Replace(strings.ToValidUTF8(labels[1], "\uFFFD"))+`"`)
	}
	if len(pairs) > 0 {
		name += "{" + strings.Join(pairs, ",") + "}"
	}
	fmt.Fprintln(m, name, strconv.FormatFloat(v, 'f', -1, 64))
}

func (m *metrics) counter(name, help string, v uint64) {
	m.describe(name, help, "counter")
	fmt.Fprintln(m, name, v)
}

// describe writes the head of a metric before its first sample.
func (m *metrics) describe(name, help, kind string) {
	if name != m.family {
		m.family = name
		fmt.Fprintf(m, "# HELP %s %s\n# TYPE %s %s\n", name, help, name, kind)
	}
}

func bit(b bool) float64 {
	if b {
		return 1
	}
	return 0
}
