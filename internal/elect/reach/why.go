package reach

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"veche/internal/daemon/cli"
	"veche/internal/daemon/cli/view"
	"veche/internal/service/api"
)

// Live returns the endpoints that answer, or all of them if that may change in a moment.
// It fails if the candidates have ended, wait for a cluster, or refuse the keys of ctx.
func (t *Target) Live(ctx context.Context) (live []string, _ error) {
	answers := t.ask(ctx)
	if !slices.ContainsFunc(answers, hasLeader) {
		if slices.ContainsFunc(answers, isFinal) || !slices.ContainsFunc(answers, mayServe) {
			return nil, cli.Failf("%s", t.explain(answers))
		}
		return t.Endpoints, nil
	}
	for _, a := range answers {
		if a.Report != nil {
			live = append(live, a.Endpoint)
		}
	}
	return live, nil
}

// Why returns what the candidates wait for, or why none can be asked. It returns "" if it cannot tell.
func (t *Target) Why(ctx context.Context) string {
	answers := t.ask(ctx)
	spoke := slices.ContainsFunc(answers, func(a view.Answer) bool { return a.Report != nil || waits(a) })
	if len(answers) == 0 || slices.ContainsFunc(answers, hasLeader) || !spoke && !t.Derived { // which may be etcd
		return ""
	}
	return t.explain(answers)
}

// ask returns the answers of the endpoints. If none has a leader, it adds that of a waiting candidate on this machine.
func (t *Target) ask(ctx context.Context) []view.Answer {
	answers := view.AskAll(ctx, t.Endpoints, t.timeout)
	if t.local != "" && !slices.ContainsFunc(answers, hasLeader) && !slices.ContainsFunc(answers, waits) {
		if a := view.AskAll(ctx, []string{t.local}, t.timeout)[0]; waits(a) {
			answers = append(answers, a)
		}
	}
	return answers
}

// explain returns a sentence about answers without a leader, and a line for each.
func (t *Target) explain(answers []view.Answer) string {
	var text string
	switch has := func(f func(view.Answer) bool) bool { return slices.ContainsFunc(answers, f) }; {
	case has(waits) && !has(func(a view.Answer) bool { return a.Report != nil && !waits(a) }):
		text = "the candidates have no cluster yet"
	case has(func(a view.Answer) bool { return a.Report != nil }):
		text = "the cluster has no leader, and waits for a quorum of its voters"
	case has(func(a view.Answer) bool { return a.Refused }):
		text = "the members refuse this client"
	case has(rejects) && t.secret != "":
		text = "the candidates do not accept the secret from " + t.origin
	case has(rejects):
		text = "the candidates do not accept this command; give it their secret in --secret-file or VECHE_SECRET, " +
			"or the certificate of one of them in --tls"
	case t.Witness != "":
		text = "no voter of the witness " + t.Witness + " answers; they have ended, or this machine does not reach them"
	default:
		text = "no voter answers"
	}
	for _, a := range answers {
		state := a.Err
		if r := a.Report; r != nil {
			state = strings.Join(append([]string{view.NameOrID(r.Name, r.ID) + " knows no leader"}, r.Warnings...), "; ")
		}
		text += fmt.Sprintf("\n  %s: %s", a.Endpoint, cli.Printable(state))
	}
	return text
}

func hasLeader(a view.Answer) bool { return a.Report != nil && a.Report.Leader.ID != 0 }

// mayServe reports whether an endpoint may only be slow, or in the middle of an election.
func mayServe(a view.Answer) bool { return a.Report != nil || a.Err == view.NoAnswer }

// waits reports whether an answer is that of a candidate without a cluster.
func waits(a view.Answer) bool {
	return strings.HasPrefix(a.Err, api.NoLeaderText) || a.Report != nil && a.Report.Cluster == ""
}

// rejects reports whether the keys do not fit. A voter closes a connection without TLS, and says nothing.
func rejects(a view.Answer) bool { return a.BadTLS || a.Err == view.Closed }

// isFinal reports whether asking again in a moment would hardly help.
func isFinal(a view.Answer) bool { return waits(a) || rejects(a) }
