package demo

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"veche/internal/daemon/cli"
	"veche/internal/daemon/cli/view"
	"veche/internal/local/cluster"
	"veche/internal/sys/sleep"
)

// situation is one of the six that the script plays.
type situation struct {
	name     string
	expected string
	play     func(*script, context.Context) outcome
}

// outcome is what was seen of one situation. err names the first expectation
// that failed.
type outcome struct {
	leaderless time.Duration // 0: the cluster was never without a leader
	seen       string
	err        error
}

// situations returns the six situations in the order in which they are played.
func situations() []situation {
	return []situation{
		{"the cluster starts", "all follow one leader; the client is served", (*script).playStart},
		{"a follower crashes", "the leader stays; the writes do not pause", (*script).playReplica},
		{"the leader crashes", "the others elect a new leader", (*script).playLeader},
		{"network partition", "only the side with a majority serves clients", (*script).playSplit},
		{"two leaders at once", "the old leader acknowledges nothing and steps down", (*script).playConflict},
		{"a server returns", "it catches up with everything", (*script).playReturn},
	}
}

// report is the outcome of a situation, as -o json prints it.
type report struct {
	Situation    string  `json:"situation"`
	OK           bool    `json:"ok"`
	LeaderlessMs float64 `json:"leaderless_ms"`
	Acked        int     `json:"acked"`
	Lost         int     `json:"lost"`
	Detail       string  `json:"detail"`

	expected string
}

// script plays the situations against a cluster while a client writes.
type script struct {
	*cluster.Trial
	extra  []*cluster.Writer // clients of their own, whose promises count too
	before int               // acknowledged writes of earlier situations
}

// playScript plays everything and prints the table, or JSON lines, to out. The
// error is an Error without text when an expectation failed.
func playScript(ctx context.Context, opts cluster.Options, out, progress io.Writer, asJSON bool) error {
	t, err := cluster.NewTrial(ctx, opts, "demo/")
	if err != nil {
		return err
	}
	defer t.Close()
	dashboard, err := servePage(t.Cluster, nil) // faults from a browser would spoil the script
	if err != nil {
		return err
	}
	defer dashboard.close()
	fmt.Fprintf(progress, "%d servers, data in %s\nIn a browser: %s\n", opts.Nodes, t.Cluster.Dir, dashboard.url)
	s := &script{Trial: t}
	s.Referee.Run(refereeEvery)
	defer s.Referee.Stop()
	s.Writer.Run()

	ok := true
	var reports []report
	for i, sit := range situations() {
		fmt.Fprintf(progress, "%d/6 %s …\n", i+1, sit.name)
		r := s.one(ctx, sit)
		if ctx.Err() != nil {
			return cli.Failf("the demo was interrupted; its servers are gone")
		}
		fmt.Fprintf(progress, "    %s\n", r.Detail)
		ok = ok && r.OK
		reports = append(reports, r)
		if asJSON {
			if err := json.NewEncoder(out).Encode(r); err != nil {
				return err
			}
		}
	}
	if !asJSON {
		io.WriteString(out, scriptTable(reports, cli.WantsColour(out)))
	}
	if !ok {
		return &cli.Error{Code: cli.Failed}
	}
	return nil
}

// one plays a situation and reads back every promise made so far.
func (s *script) one(ctx context.Context, sit situation) report {
	ctx, cancel := context.WithTimeout(ctx, cluster.SettleMax)
	defer cancel()
	o := sit.play(s, ctx)
	r := report{Situation: sit.name, expected: sit.expected, Detail: o.seen,
		LeaderlessMs: float64(o.leaderless.Microseconds()) / 1000}
	total, lost, what, err := s.verify(ctx)
	r.Acked, r.Lost = total-s.before, lost
	s.before = total
	foul := s.Referee.Verdict()
	switch {
	case o.err != nil:
		r.Detail = joinSentences(o.seen, "NOT as expected: "+o.err.Error())
	case err != nil:
		r.Detail = joinSentences(o.seen, "NOT as expected: "+err.Error())
	case lost > 0:
		r.Detail = joinSentences(o.seen, "LOST: "+what)
	case foul != "":
		r.Detail = joinSentences(o.seen, "BROKEN: "+foul)
	case r.Acked == 0:
		r.Detail = joinSentences(o.seen, "NOT as expected: no write was acknowledged")
	default:
		r.OK = true
	}
	return r
}

func joinSentences(a, b string) string {
	if a == "" {
		return b
	}
	return a + "; " + b
}

// verify reads back what any client of the script was promised, from a member
// at random.
func (s *script) verify(ctx context.Context) (acked, lost int, what string, err error) {
	for _, w := range append([]*cluster.Writer{s.Writer}, s.extra...) {
		target := s.Cluster.AnyUp()
		n, l, text, e := w.Verify(ctx, target, false)
		acked, lost = acked+n, lost+l
		if what == "" {
			what = text
		}
		err = errors.Join(err, e)
	}
	return acked, lost, what, err
}

func (s *script) name(i int) string { return s.Cluster.Nodes[i].Name }

// followers returns the nodes other than leader that run, in order after it.
func (s *script) followers(leader int) []int {
	var out []int
	for i := 1; i < len(s.Cluster.Nodes); i++ {
		if j := (leader + i) % len(s.Cluster.Nodes); s.Cluster.Up(j) {
			out = append(out, j)
		}
	}
	return out
}

func (s *script) playStart(ctx context.Context) outcome {
	began := time.Now()
	if err := s.Cluster.StartAll(); err != nil {
		return outcome{err: err}
	}
	a, err := s.Writer.FirstAck(ctx, began.Add(-time.Minute), 0)
	if err != nil {
		return outcome{err: err}
	}
	views, leader, err := s.Cluster.AwaitAll(ctx, "all servers follow one leader")
	if err != nil {
		return outcome{leaderless: a.At.Sub(began), err: err}
	}
	sleep.For(ctx, restBetween)
	return outcome{
		leaderless: a.At.Sub(began),
		seen:       fmt.Sprintf("%s leads in term %d, all %d follow it", s.name(leader), views[leader].Term, len(views)),
	}
}

func (s *script) playReplica(ctx context.Context) outcome {
	leader, before, err := s.Cluster.AwaitLeader(ctx)
	if err != nil {
		return outcome{err: err}
	}
	victim := s.followers(leader)[0]
	at := s.Cluster.Kill(victim)
	sleep.For(ctx, lookAtFault)
	gap := s.Writer.LongestGap(at, time.Now())
	still, after, err := s.Cluster.AwaitLeader(ctx)
	o := outcome{seen: fmt.Sprintf("killed %s; %s went on in term %d, longest pause %s", s.name(victim), s.name(leader), before.Term, cli.MSText(gap))}
	switch {
	case err != nil:
		o.err = err
	case still != leader || after.Term != before.Term:
		o.err = fmt.Errorf("the leader changed to %s in term %d", s.name(still), after.Term)
	case gap > pauseMax:
		o.err = fmt.Errorf("the writes paused for %s, more than %s", cli.MSText(gap), cli.MSText(pauseMax))
	}
	return s.bringBack(ctx, victim, o)
}

// bringBack restarts a node and waits until it follows, with everything.
func (s *script) bringBack(ctx context.Context, i int, o outcome) outcome {
	if err := s.Cluster.Start(i); err != nil {
		o.err = errors.Join(o.err, err)
		return o
	}
	if _, _, err := s.Cluster.AwaitAll(ctx, s.name(i)+" is back and has caught up"); err != nil {
		o.err = errors.Join(o.err, err)
	}
	return o
}

func (s *script) playLeader(ctx context.Context) outcome {
	old, before, err := s.Cluster.AwaitLeader(ctx)
	if err != nil {
		return outcome{err: err}
	}
	at := s.Cluster.Kill(old)
	a, err := s.Writer.FirstAck(ctx, at, before.Term)
	if err != nil {
		return outcome{err: err}
	}
	o := outcome{leaderless: a.At.Sub(at)}
	sleep.For(ctx, lookAtFault)
	leader, after, err := s.Cluster.AwaitLeader(ctx)
	if err != nil {
		o.err = err
		return o
	}
	o.seen = fmt.Sprintf("killed %s (term %d); %s leads in term %d", s.name(old), before.Term, s.name(leader), after.Term)
	if leader == old || after.Term <= before.Term {
		o.err = errors.New("the killed leader is still reported as the leader")
	}
	return s.bringBack(ctx, old, o)
}

// playSplit cuts a minority of followers off: the leader keeps its majority.
// Then it cuts a minority off that holds the leader: the majority elects.
func (s *script) playSplit(ctx context.Context) outcome {
	old, before, err := s.Cluster.AwaitLeader(ctx)
	if err != nil {
		return outcome{err: err}
	}
	away := s.followers(old)
	minority := away[:(len(s.Cluster.Nodes)-1)/2]
	s.Cluster.Split(minority)
	at := time.Now()
	lone := s.writeToMinority(minority)
	sleep.For(ctx, lookAtFault)
	inMinority := lone.Stats().Acked
	gap := s.Writer.LongestGap(at, time.Now())
	s.release(lone)
	views, leader, err := s.Cluster.AwaitAll(ctx, "all servers follow one leader after the first heal")
	o := outcome{seen: fmt.Sprintf("%d followers cut off: %s stayed", len(minority), s.name(old))}
	switch {
	case err != nil:
		o.err = err
	case inMinority > 0:
		o.err = fmt.Errorf("the minority acknowledged %d writes", inMinority)
	case leader != old || views[leader].Term != before.Term:
		o.err = fmt.Errorf("the leader changed to %s in term %d, though it kept its majority", s.name(leader), views[leader].Term)
	case gap > pauseMax:
		o.err = fmt.Errorf("the writes paused for %s, more than %s", cli.MSText(gap), cli.MSText(pauseMax))
	}
	if o.err != nil {
		return o
	}

	minority = append([]int{old}, s.followers(old)[:(len(s.Cluster.Nodes)-1)/2-1]...)
	s.Cluster.Split(minority)
	at = time.Now()
	lone = s.writeToMinority(minority)
	a, err := s.Writer.FirstAck(ctx, at, before.Term)
	if err != nil {
		s.release(lone)
		o.err = err
		return o
	}
	o.leaderless = a.At.Sub(at)
	sleep.For(ctx, lookAtFault)
	inMinority = lone.Stats().Acked
	s.release(lone)
	views, leader, err = s.Cluster.AwaitAll(ctx, "all servers follow one leader after the second heal")
	switch {
	case err != nil:
		o.err = err
	case inMinority > 0:
		o.err = fmt.Errorf("the minority acknowledged %d writes", inMinority)
	default:
		o.seen += fmt.Sprintf("; with its leader cut off the majority elected %s in term %d, and all follow", s.name(leader), views[leader].Term)
	}
	return o
}

// writeToMinority starts a client that writes only to the nodes that were cut off.
func (s *script) writeToMinority(nodes []int) *cluster.Writer {
	w := cluster.NewWriter(s.Clients, fmt.Sprintf("lone%d/", len(s.extra)), nodes)
	w.Timeout, w.Every = loneWriteMax, loneWriteEvery
	s.extra = append(s.extra, w)
	w.Run()
	return w
}

// release heals the network and ends the client of the cut-off nodes.
func (s *script) release(w *cluster.Writer) {
	s.Cluster.Heal()
	w.Stop()
}

func (s *script) playConflict(ctx context.Context) outcome {
	old, before, err := s.Cluster.AwaitLeader(ctx)
	if err != nil {
		return outcome{err: err}
	}
	s.Cluster.Split([]int{old})
	at := time.Now()
	lone := s.writeToMinority([]int{old})
	a, err := s.Writer.FirstAck(ctx, at, before.Term)
	if err != nil {
		s.release(lone)
		return outcome{err: err}
	}
	o := outcome{leaderless: a.At.Sub(at)}
	stale := s.readFrom(ctx, old, s.Writer.Key(a.Seq))
	sleep.For(ctx, lookAtFault)
	st := lone.Stats()
	s.release(lone)
	views, leader, err := s.Cluster.AwaitAll(ctx, "the old leader follows the new one")
	switch {
	case err != nil:
		o.err = err
	case st.Acked > 0:
		o.err = fmt.Errorf("the isolated leader acknowledged %d writes", st.Acked)
	case stale != "":
		o.err = errors.New(stale)
	case leader == old && views[leader].Term == before.Term:
		o.err = fmt.Errorf("%s still leads in term %d", s.name(old), before.Term)
	}
	if o.err == nil {
		o.seen = fmt.Sprintf("%s alone acknowledged 0 of %d writes and answered no read; %s leads in term %d and %s follows",
			s.name(old), int(st.Failed)+st.Inflight, s.name(leader), views[leader].Term, s.name(old))
	}
	return o
}

// readFrom asks the isolated leader for what the majority has written since. A
// linearizable read must not be answered at all.
func (s *script) readFrom(ctx context.Context, node int, key []byte) (wrong string) {
	ctx, cancel := context.WithTimeout(ctx, loneWriteMax)
	defer cancel()
	r, err := s.Clients.KV[node].Range(ctx, &pb.RangeRequest{Key: key})
	switch {
	case err != nil:
		return ""
	case len(r.Kvs) == 0:
		return "the isolated leader answered a linearizable read with stale data"
	}
	return "the isolated leader answered a linearizable read that it cannot know the answer of"
}

func (s *script) playReturn(ctx context.Context) outcome {
	leader, _, err := s.Cluster.AwaitLeader(ctx)
	if err != nil {
		return outcome{err: err}
	}
	victim := s.followers(leader)[0]
	s.Cluster.Kill(victim)
	missedFrom := s.Writer.Stats().Acked
	sleep.For(ctx, lookAtFault)
	missed := s.Writer.Stats().Acked - missedFrom
	at := time.Now()
	o := s.bringBack(ctx, victim, outcome{})
	took := time.Since(at)
	switch {
	case o.err != nil:
		return o
	case missed == 0:
		o.err = fmt.Errorf("nothing was written while %s was down, so its return shows nothing", s.name(victim))
		return o
	}
	// Now without traffic: it must stand where the leader stands, to the entry.
	s.Writer.Stop()
	views, err := s.Cluster.Await(ctx, s.name(victim)+" stands where the leader stands", func(v []view.Member) bool {
		leader := view.AgreedLeader(v, len(v))
		return leader >= 0 && v[victim].Commit == v[leader].Commit && v[victim].Applied == v[leader].Applied
	})
	if err != nil {
		o.err = err
		return o
	}
	if _, lost, what, err := s.Writer.Verify(ctx, victim, true); err != nil || lost > 0 {
		o.err = fmt.Errorf("%d acknowledged writes are missing from %s: %s", lost, s.name(victim), what)
		if err != nil {
			o.err = err
		}
		return o
	}
	o.seen = fmt.Sprintf("%s missed %d writes, caught up %s after its start, and stands at commit %d like the leader",
		s.name(victim), missed, cli.MSText(took), views[victim].Commit)
	return o
}
