package ephemeral

import (
	"cmp"
	"encoding/json"
	"fmt"
	"log/slog"
	"net/http"
	"time"

	"veche/internal/rules/founding/diskless"
	"veche/internal/service/api"
	"veche/internal/sys/secure"
)

// readyPath is the route that tells whether this candidate takes part at present.
const readyPath = "/readyz"

// Why the job keeps a candidate from being ready.
const (
	unchecked     = "the health check of --check has not succeeded"
	brokenCommand = "the command has failed at every start so far"
)

// Ready reports whether this candidate votes or could take over a vote, and otherwise why not.
func (n *Node) Ready() (ready bool, why string) {
	state, why := n.present()
	return state == diskless.Ready, why
}

func (n *Node) present() (state diskless.State, why string) {
	n.step(func(now diskless.Time) { state, why = n.state(now) })
	return state, why
}

func (n *Node) state(now diskless.Time) (diskless.State, string) {
	state, why := n.rules.State(now)
	if state == diskless.Ready && n.unfit.Load() {
		return diskless.Starting, unchecked
	}
	if state == diskless.Ready && n.broken.Load() {
		return diskless.Starting, brokenCommand
	}
	return state, why
}

// SetFit records the result of the job's health check. An unfit candidate may vote, but is not ready.
func (n *Node) SetFit(fit bool) {
	if n.unfit.Store(!fit); fit {
		n.checked.Store(true)
	}
}

// SetBroken records whether the command has failed at every start so far. Such a candidate is not ready either.
func (n *Node) SetBroken(broken bool) { n.broken.Store(broken) }

// serveReady answers without TLS, so it shows no names or addresses.
func (n *Node) serveReady(w http.ResponseWriter, _ *http.Request) {
	if state, _ := n.present(); state != diskless.Ready {
		texts := map[diskless.State]string{diskless.Starting: "waiting", diskless.Stuck: "cannot take part", diskless.Ending: "shutting down"}
		http.Error(w, "not ready: "+texts[state]+"; the log says more", http.StatusServiceUnavailable)
		return
	}
	_, _ = fmt.Fprintln(w, "ok") // the orchestrator asks again
}

// serveNoServer tells a command such as veche status why this candidate has no cluster to show.
func (n *Node) serveNoServer(w http.ResponseWriter, r *http.Request) {
	_, why := n.present()
	if conn, ok := r.Context().Value(connKey{}).(*secure.Conn); ok && conn.Identity().Role == secure.Nobody {
		why = "its log says why"
	}
	w.Header().Set("Content-Type", "application/json")
	w.WriteHeader(http.StatusServiceUnavailable)
	_ = json.NewEncoder(w).Encode(map[string]string{"message": "veche: " + api.NoLeaderText + ": " + cmp.Or(why, "the voters are electing one")}) // the command asks again
}

// report is what the log has said about the candidate's state.
type report struct {
	state  diskless.State
	since  time.Time // when that state began
	logged time.Time // when it was logged last; zero if it was not
	ready  bool      // the latest line said so
}

// logState logs when the candidate becomes ready, and repeats why it is not.
func (n *Node) logState(now diskless.Time) {
	state, why := n.state(now)
	r := &n.report
	if state != r.state || r.since.IsZero() {
		r.state, r.since, r.logged = state, time.Now(), time.Time{}
	}
	level, text := slog.LevelInfo, "not ready yet"
	switch {
	case state == diskless.Ready && !r.ready:
		r.ready = true
		n.log.Info("ready", "votes", n.seat.server != nil, "voters", names(&n.rules.View().Config, n.rules.View().Config.Voters))
		return
	case state == diskless.Ready, state == diskless.Ending, time.Since(r.since) < reportAfter, time.Since(r.logged) < reportEvery:
		return
	case state == diskless.Stuck && n.rules.Summary(now).StandsBy:
		if r.logged.Sub(r.since) > alarmAfter && time.Since(r.logged) < standbyEvery {
			return // on some platforms this lasts
		}
		level, text = slog.LevelWarn, "this candidate stands by"
		if advice := n.worker.adviseOnHolder(now); advice != "" && time.Since(r.since) > alarmAfter {
			level, text = slog.LevelError, text+advice
		}
	case state == diskless.Stuck && time.Since(r.since) < alarmAfter:
		level, text = slog.LevelWarn, "this candidate cannot take part"
	case state == diskless.Stuck:
		level, text = slog.LevelError, "this candidate cannot take part"
	}
	r.ready, r.logged = false, time.Now()
	n.log.Log(n.ctx, level, text, "why", why)
}
