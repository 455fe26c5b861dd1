package monitor

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"veche/host"
	"veche/internal/service"
	"veche/internal/service/api"
	"veche/store"
)

// failure returns why this member cannot read keys; empty if it can. With local set, it
// need not reach the leader.
func (s *Monitor) failure(ctx context.Context, local bool) string {
	st := s.cfg.Service.State()
	switch {
	case st.HaltReason() != "":
		return "veche: this member has halted" // /status has the reason
	case s.cfg.Running.Err() != nil:
		return s.cfg.ErrorText(host.ErrStopped)
	case !local && st.KnownLeader() == 0:
		return s.cfg.ErrorText(host.ErrNoLeader)
	case !local && st.Brief().Joining:
		return "veche: " + service.ErrJoining.Error()
	}
	ctx, cancel := context.WithTimeout(ctx, healthTimeout)
	defer cancel()
	probed := make(chan error, 1)
	go func() { probed <- s.probe(ctx, local) }() // a busy state machine may block it
	deadline, _ := ctx.Deadline()
	err := service.ErrBusy
	select {
	case err = <-probed:
	case <-time.After(time.Until(service.BusyAt(deadline))):
	}
	if err != nil {
		return s.cfg.ErrorText(err)
	}
	return ""
}

// probe reads from the store.
func (s *Monitor) probe(ctx context.Context, local bool) (err error) {
	defer func() {
		if p := recover(); p != nil {
			err = s.cfg.Panics.Recovered("health", p)
		}
	}()
	if local { // also before the end of the replay: a restart would only begin it again
		s.cfg.Service.View(func(*store.Store) {})
		return nil
	}
	return s.cfg.Service.Read(ctx, false, func(*store.Store) error { return nil })
}

// serveHealth is etcd's /health: 200 if a linearizable read works and there is no alarm,
// except those of ?exclude=, and 503 otherwise. With ?serializable=true a local read is
// enough, in spite of alarms: liveness probes use it, and a restart helps against neither.
func (s *Monitor) serveHealth(w http.ResponseWriter, r *http.Request) {
	query, st, why := r.URL.Query(), s.cfg.Service.State(), ""
	local := query.Get("serializable") == "true"
	alarm := func(name string, raised bool) bool {
		return raised && !local && !slices.Contains(query["exclude"], name)
	}
	switch {
	case alarm("NOSPACE", st.LogFull || s.cfg.Service.SpaceShort()): // an event says what the log waits for
		why = "ALARM NOSPACE"
	case alarm("CORRUPT", st.Corrupt(s.cfg.Member.Self)):
		why = "ALARM CORRUPT"
	case !local && st.KnownLeader() == 0:
		why = "RAFT NO LEADER"
	default:
		if why = s.failure(r.Context(), local); why != "" {
			why = "RANGE ERROR:" + why
		}
	}
	code, counter := http.StatusOK, s.metrics.healthy
	if why != "" {
		code, counter = http.StatusServiceUnavailable, s.metrics.unhealthy
	}
	counter.Inc()
	api.WriteJSON(w, code, struct {
		Health string `json:"health"`
		Reason string `json:"reason"`
	}{strconv.FormatBool(why == ""), why})
}

// A check is one of the checks of /livez and /readyz. It returns what is wrong, or an empty
// text.
type check struct {
	name string
	run  func(*Monitor, context.Context) string
}

// checks are etcd's checks of /readyz. That of /livez is checkLive alone.
var (
	checkLive = check{"serializable_read", func(s *Monitor, ctx context.Context) string { return s.failure(ctx, true) }}
	checks    = []check{
		{"data_corruption", func(s *Monitor, _ context.Context) string {
			if st := s.cfg.Service.State(); st.Corrupt(s.cfg.Member.Self) {
				return "alarm activated: CORRUPT"
			}
			return ""
		}},
		checkLive,
		{"linearizable_read", func(s *Monitor, ctx context.Context) string { return s.failure(ctx, false) }},
		{"non_learner", func(s *Monitor, _ context.Context) string {
			if st := s.cfg.Service.State(); st.IsLearner(s.cfg.Member.Self) {
				return "not supported for learner"
			}
			return ""
		}},
	}
)

// addChecks adds the path of checks, and one below it for each.
func (s *Monitor) addChecks(routes map[string]http.Handler, kind string, checks ...check) {
	routes["GET /"+kind] = http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		s.serveChecks(w, r, kind, checks, r.URL.Query()["exclude"])
	})
	for i, c := range checks {
		s.metrics.declareCheck(kind, c.name)
		routes["GET /"+kind+"/"+c.name] = http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { s.serveChecks(w, r, kind, checks[i:i+1], nil) })
	}
}

// serveChecks answers 200 if all checks that are not excluded succeed, and 503 otherwise. It
// lists their results after a failure, and with ?verbose.
func (s *Monitor) serveChecks(w http.ResponseWriter, r *http.Request, kind string, checks []check, excluded []string) {
	w.Header().Set("Cache-Control", "no-store")
	failed := false
	var list strings.Builder
	for _, c := range checks {
		if slices.Contains(excluded, c.name) {
			continue
		}
		why := c.run(s, r.Context())
		s.metrics.check(kind, c.name, why == "")
		if why == "" {
			fmt.Fprintf(&list, "[+]%s ok\n", c.name)
			continue
		}
		failed = true
		fmt.Fprintf(&list, "[-]%s failed: %s\n", c.name, why)
	}
	if failed {
		http.Error(w, list.String(), http.StatusServiceUnavailable)
		return
	}
	w.Header().Set("Content-Type", "text/plain; charset=utf-8")
	if r.URL.Query().Has("verbose") {
		_, _ = io.WriteString(w, list.String())
	}
	_, _ = io.WriteString(w, "ok\n")
}

func (s *Monitor) serveVersion(w http.ResponseWriter, _ *http.Request) {
	api.WriteJSON(w, http.StatusOK, struct {
		Server  string `json:"etcdserver"`
		Cluster string `json:"etcdcluster"`
		Storage string `json:"storage"`
		Veche   string `json:"veche"`
	}{api.EtcdVersion, api.EtcdClusterVersion, api.EtcdClusterVersion, s.cfg.Member.Version})
}

// serveLeader answers 200 on the leader and 503 elsewhere, so that a load balancer can
// send its traffic there. The answer may be outdated at once: only writes and
// linearizable reads are certain to reach the leader.
func (s *Monitor) serveLeader(w http.ResponseWriter, _ *http.Request) {
	st := s.cfg.Service.State()
	m, _ := st.Config.Member(st.KnownLeader())
	l := api.LeaderReport{
		Here: st.Confirmed,
		ID:   api.ID(st.KnownLeader()), Name: m.Name, Client: m.ClientAddr, Term: uint64(st.Term),
	}
	code := http.StatusServiceUnavailable
	if l.Here {
		code = http.StatusOK
	}
	api.WriteJSON(w, code, l)
}
