package view

import (
	"cmp"
	"context"
	"fmt"
	"net"
	"slices"
	"strings"
	"time"

	"veche/internal/daemon/cli"
	"veche/internal/service/api"

	"google.golang.org/grpc/status"
)

// Answer is what came of asking one endpoint.
type Answer struct {
	Endpoint string
	Report   *api.StatusReport
	Err      string // why there is no report
	Refused  bool   // the member has answered, but refuses the user or the certificate
	BadTLS   bool   // as in Member
}

// NoAnswer is the Err of an endpoint that has stayed silent.
const NoAnswer = "no answer in time"

// Closed is the error of a member that has closed the connection.
const Closed = "it closed the connection"

// Committed is how far the member knows the log to be committed; -1 when it is silent.
func (a *Answer) Committed() int64 {
	if a.Report == nil {
		return -1
	}
	return int64(a.Report.Commit)
}

// AskAll asks all endpoints at once how they stand. Once one has answered, the others
// have a moment; those that are silent for longer have an error.
func AskAll(ctx context.Context, endpoints []string, timeout time.Duration) []Answer {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	type placed struct {
		at int
		Answer
	}
	came := make(chan placed, len(endpoints)) // so that no goroutine waits when this returns
	all := make([]Answer, len(endpoints))
	for i, e := range endpoints {
		all[i] = Answer{Endpoint: e, Err: NoAnswer}
		go func() {
			r, err := FetchReport(ctx, e)
			a := Answer{Endpoint: e, Report: r}
			if err != nil {
				a.Err, a.Refused, a.BadTLS = PlainNetError(ctx, err), IsRefusal(err), isBadTLS(err)
			}
			came <- placed{i, a}
		}()
	}
	var enough <-chan time.Time
	for range endpoints {
		select {
		case a := <-came:
			all[a.at] = a.Answer
			if a.Report != nil && enough == nil {
				enough = time.After(othersMax)
			}
		case <-enough:
			return all
		}
	}
	return all
}

// ClustersOf groups those who answered by their cluster, those of most members first.
// Servers that belong to none yet are left out.
func ClustersOf(answers []Answer) (groups [][]Answer) {
	for _, a := range answers {
		if a.Report == nil || a.Report.Cluster == "" {
			continue
		}
		at := slices.IndexFunc(groups, func(g []Answer) bool { return g[0].Report.Cluster == a.Report.Cluster })
		if at < 0 {
			at, groups = len(groups), append(groups, nil)
		}
		groups[at] = append(groups[at], a)
	}
	slices.SortStableFunc(groups, func(a, b []Answer) int { return cmp.Compare(len(b), len(a)) })
	return groups
}

// OneCluster refuses endpoints that belong to several clusters: what is meant for one
// would reach another.
func OneCluster(answers []Answer) error {
	groups := ClustersOf(answers)
	if len(groups) < 2 {
		return nil
	}
	var parts []string
	for _, g := range groups {
		parts = append(parts, ClusterName(g[0].Report.Cluster)+" has "+ServersText(g))
	}
	return cli.Usagef("the endpoints belong to %d clusters: %s. Name those of one cluster; veche status tells more", len(groups), strings.Join(parts, "; "))
}

// ClusterName is how a cluster is called where there are several.
func ClusterName(id string) string { return "cluster " + cli.Printable(id[:min(8, len(id))]) }

func ServersText(g []Answer) string {
	var names []string
	for _, a := range g {
		names = append(names, fmt.Sprintf("%s (%s)", NameOrID(a.Report.Name, a.Report.ID), a.Endpoint))
	}
	return strings.Join(names, ", ")
}

func NameOrID(name string, id api.ID) string {
	if name = cli.Printable(name); name != "" {
		return name
	}
	return id.String()
}

// ChangeText puts the error of a change into words for a person.
func ChangeText(err error) string {
	if st, ok := status.FromError(err); ok {
		if strings.Contains(st.Message(), "server preface") && strings.Contains(st.Message(), net.ErrClosed.Error()) {
			return "no answer in time" // gRPC has closed a connection that stayed silent
		}
		return strings.TrimPrefix(cli.Printable(st.Message()), "veche: ")
	}
	return PlainNetError(context.Background(), err)
}

// othersMax is how long the other endpoints may take once one has answered.
const othersMax = 300 * time.Millisecond
