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
	"veche/internal/consensus/progress"
	"veche/internal/service"
	"veche/internal/service/api"
	"veche/internal/state/store"
)

// dead returns why this member needs a restart, or "". It does not try the store, which may be locked by a long
// command, by the load of a snapshot or because of a hung disk.
func (s *Monitor) dead(st *service.State) string {
	switch {
	case st.HaltReason() != "":
		return "veche: this member has halted" // /status has the reason
	case s.cfg.Running.Err() != nil:
		return s.cfg.ErrorText(host.ErrStopped)
	case progress.NeedsRestart(&st.Verdict, &st.Status.Status) && !st.Replaying && s.cfg.Service.ValueHealth().Blocked == 0:
		return "veche: " + progress.Tell(st.Verdict.Own, &st.Config)
	}
	return ""
}

// failure returns why a linearizable read fails, or "". If the read waits, judge may give the result instead.
func (s *Monitor) failure(ctx context.Context, judge func(*service.State) (why string, final bool)) string {
	st := s.cfg.Service.State()
	switch why := s.dead(&st); {
	case why != "":
		return why
	case st.KnownLeader() == 0:
		return s.cfg.ErrorText(host.ErrNoLeader)
	case st.Brief().Joining:
		return "veche: " + service.ErrJoining.Error()
	}
	ctx, cancel := context.WithTimeout(ctx, healthTimeout)
	defer cancel()
	probed := make(chan error, 1)
	go func() { probed <- s.probe(ctx) }() // a busy state machine may block it
	deadline, _ := ctx.Deadline()
	for busy := time.After(time.Until(service.BusyAt(deadline))); ; {
		select {
		case err := <-probed:
			if err != nil {
				return s.cfg.ErrorText(err)
			}
			return ""
		case <-busy:
			return s.cfg.ErrorText(service.ErrBusy)
		case <-time.After(verdictEvery):
			if why, final := judge(new(s.cfg.Service.State())); final {
				return why
			}
		}
	}
}

// unhealthy is the judge of /health.
func unhealthy(st *service.State) (why string, final bool) {
	why = progress.Unhealthy(&st.Verdict, &st.Config)
	return why, why != ""
}

// unready is the judge of /readyz. A slow read passes if it is slow everywhere, so that a load balancer keeps some member.
func unready(st *service.State) (why string, final bool) {
	why = progress.Unready(&st.Verdict, &st.Config)
	serves := st.KnownLeader() != 0 && !st.Replaying && st.Receiving == nil && st.Loading == nil
	return why, why != "" || serves && progress.AllWait(&st.Verdict, st.Leader)
}

// probe reads from the store.
func (s *Monitor) probe(ctx context.Context) (err error) {
	defer func() {
		if p := recover(); p != nil {
			err = s.cfg.Panics.Recovered("health", p)
		}
	}()
	return s.cfg.Service.Read(ctx, false, func(*store.Store) error { return nil })
}

// healthReason returns why /health fails, or "".
func (s *Monitor) healthReason(r *http.Request) (why string) {
	query, st := r.URL.Query(), s.cfg.Service.State()
	alarm := func(name string, raised bool) bool { return raised && !slices.Contains(query["exclude"], name) }
	switch finding, found := unhealthy(&st); {
	case query.Get("serializable") == "true":
		why = s.dead(&st)
	case alarm("NOSPACE", st.LogFull || s.cfg.Service.SpaceShort()): // an event says what the log waits for
		return "ALARM NOSPACE"
	case alarm("CORRUPT", st.Corrupt(s.cfg.Member.Self)):
		return "ALARM CORRUPT"
	case st.KnownLeader() == 0:
		return "RAFT NO LEADER"
	case found:
		return finding
	default:
		why = s.failure(r.Context(), unhealthy)
	}
	if why != "" {
		why = "RANGE ERROR:" + why
	}
	return why
}

// serveHealth is etcd's /health: 200 if this member and the writes make progress, a linearizable read works, and there is
// no alarm except those of ?exclude=. With ?serializable=true it fails only if /livez does, since liveness probes use that.
func (s *Monitor) serveHealth(w http.ResponseWriter, r *http.Request) {
	why := s.healthReason(r)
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

// checks are those of /readyz: etcd's, and progress. That of /livez is checkLive alone.
var (
	checkLive = check{"serializable_read", func(s *Monitor, _ context.Context) string { return s.dead(new(s.cfg.Service.State())) }}
	checks    = []check{
		{"data_corruption", func(s *Monitor, _ context.Context) string {
			if st := s.cfg.Service.State(); st.Corrupt(s.cfg.Member.Self) {
				return "alarm activated: CORRUPT"
			}
			return ""
		}},
		checkLive,
		{"linearizable_read", func(s *Monitor, ctx context.Context) string { return s.failure(ctx, unready) }},
		{"non_learner", func(s *Monitor, _ context.Context) string {
			if list := s.cfg.Service.List(); list != nil {
				return list.Unready // it serves without a vote too, and may get one only after the rest of the deploy
			}
			if st := s.cfg.Service.State(); st.IsLearner(s.cfg.Member.Self) {
				return "not supported for learner"
			}
			return ""
		}},
		{"progress", func(s *Monitor, _ context.Context) string {
			st := s.cfg.Service.State()
			return progress.Unready(&st.Verdict, &st.Config)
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
