package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"veche/internal/daemon/cli"
	"veche/internal/daemon/cli/view"
	"veche/internal/daemon/config"
	"veche/internal/daemon/server"
	"veche/internal/sys/secure"
)

const memberAddLong = `Add a member that the others reach at PEER (host:port). First it is a learner: it gets
the data but does not count towards the quorum. This command shows its progress and makes
it a voter once it has caught up. Start its server before or after this, with the same
peer address and --join.

A server that is started with --join adds and promotes itself, without this command.`

const memberReplaceLong = `Put a new server in the place of MEMBER: add the one that the others reach at PEER
(host:port) as a learner, wait until it has caught up, and then make it a voter and
remove the old one in a single atomic step. The cluster never has fewer voters than
before.

Without PEER the new server has the name and the address of the old one, whose disk is
lost: start it there with an empty data directory and --join. It takes the place of the
old one by itself; with --detach this command does not wait for that.

If this command is interrupted, run it again: it continues where it stopped.`

// addition is a newcomer and what is to become of it.
type addition struct {
	name, peer string
	old        *server.MemberReport // to be replaced; nil: none is
	same       bool                 // the new one has the address of the old
	learner    bool                 // it stays one
	detach     bool
	again      string // the command that goes on with it
}

func (m *memberCall) addCommand() *cobra.Command {
	var a addition
	cmd := &cobra.Command{
		Use: "add PEER", Short: "Add a member, wait until it has caught up, and let it vote", Long: memberAddLong, Args: namedArgs,
		RunE: func(cmd *cobra.Command, args []string) error {
			if err := a.check(cmd.Context(), args[0]); err != nil {
				return err
			}
			a.again = "veche member add " + a.peer + m.endpointsText()
			ctx, stop := interruptible(cmd)
			defer stop()
			return m.add(ctx, &a)
		},
	}
	cmd.Flags().StringVar(&a.name, "name", "", "its name (default: the name that its server reports)")
	cmd.Flags().BoolVar(&a.learner, "learner", false, "keep it a learner")
	cmd.Flags().BoolVar(&a.detach, "detach", false, "add it, and do not wait")
	return cmd
}

func (m *memberCall) replaceCommand() *cobra.Command {
	var a addition
	cmd := &cobra.Command{
		Use: "replace MEMBER [PEER]", Short: "Put a new server in the place of a member, in one step once it has caught up", Long: memberReplaceLong, Args: namedArgs,
		RunE: func(cmd *cobra.Command, args []string) error {
			r, err := m.look(cmd.Context())
			if err != nil {
				return err
			}
			if a.old, err = findReplaced(r, args[0]); err != nil {
				return err
			}
			args = append(args, a.old.Peer)
			if err := a.check(cmd.Context(), args[1]); err != nil {
				return err
			}
			a.same = a.old.Peer == a.peer
			switch {
			case a.same && m.runs(cmd.Context(), a.old):
				return cli.Usagef("%s runs at %s; stop it first if its data is lost, or say at which other address the new server is", view.NameOrID(a.old.Name, a.old.ID), a.peer)
			case a.same:
				a.name = a.old.Name
			case a.detach:
				return cli.Usagef("--detach is for a server that comes back at its own address; at another one, this command has to wait for it")
			}
			a.again = "veche member replace " + strings.Join(args[:2], " ") + m.endpointsText()
			ctx, stop := interruptible(cmd)
			defer stop()
			return m.add(ctx, &a)
		},
	}
	cmd.Flags().StringVar(&a.name, "name", "", "name of the new server, if PEER is given (default: the name that it reports)")
	cmd.Flags().BoolVar(&a.detach, "detach", false, "without PEER: do not wait")
	return cmd
}

// findReplaced finds the member that is to be replaced. If the new one has its name
// already, it is the one that has started before.
func findReplaced(r *server.StatusReport, who string) (*server.MemberReport, error) {
	var old *server.MemberReport
	for k := range r.Members {
		if m := &r.Members[k]; m.Name == who && !m.Learner {
			old = m
		}
	}
	if old != nil {
		return old, nil
	}
	return findMember(r, who)
}

// runs reports whether a member answers at its client address.
func (m *memberCall) runs(ctx context.Context, x *server.MemberReport) bool {
	if x.Client == "" {
		return false
	}
	ctx, cancel := context.WithTimeout(ctx, view.PeerHeardMax)
	defer cancel()
	r, err := view.FetchReport(ctx, x.Client)
	return err == nil && r.ID == x.ID
}

// endpointsText repeats --endpoints and the keys in a command to copy.
func (m *memberCall) endpointsText() (text string) {
	if m.endpoints != "" {
		text = " --endpoints " + m.endpoints
	}
	return text + m.keys.Text()
}

// oldName is what the member that is replaced is called; the new one may have its name.
func (a *addition) oldName() string {
	if a.same {
		return "the old " + view.NameOrID(a.old.Name, a.old.ID)
	}
	return view.NameOrID(a.old.Name, a.old.ID)
}

func (a *addition) check(ctx context.Context, peer string) (err error) {
	if a.peer, err = memberAddr(ctx, "the peer address", peer); err != nil {
		return err
	}
	if a.peer == "" {
		return cli.Usagef("the peer address is empty; say where the other servers dial the new one, host:port")
	}
	if a.name != "" && !config.GoodName(a.name) {
		return cli.Usagef("the name %q cannot be used; a name has 1 to %d letters, digits, dots, dashes or underscores", a.name, config.MaxNameBytes)
	}
	return nil
}

// add carries an addition out, or goes on with one that was begun.
func (m *memberCall) add(ctx context.Context, a *addition) error {
	x, err := m.begin(ctx, a)
	if err != nil {
		return err
	}
	if a.detach && a.same {
		fmt.Fprintf(m.out, "it takes the place of %s by itself once it has caught up\n", a.oldName())
		return nil
	}
	if a.detach {
		fmt.Fprintf(m.out, "it stays a learner until you run: veche member promote %x%s\n", uint64(x.ID), m.endpointsText())
		return nil
	}
	if x.Learner {
		if err := m.awaitCaughtUp(ctx, x); err != nil {
			return m.left(ctx, a, x, err)
		}
	}
	switch {
	case a.old != nil:
		err = m.swap(ctx, a, x)
	case a.learner:
		fmt.Fprintf(m.out, "%s has caught up, and stays a learner\n", m.nameNow(ctx, x))
	case x.Learner:
		if err = m.finish(ctx, server.MemberChange{Kind: "promote", ID: x.ID}); err == nil || votesAlready(err) {
			fmt.Fprintf(m.out, "%s has caught up, and votes now\n", m.nameNow(ctx, x))
			return nil
		}
	default:
		fmt.Fprintf(m.out, "%s votes already\n", m.nameNow(ctx, x))
	}
	if err != nil {
		return m.left(ctx, a, x, err)
	}
	return nil
}

// begin adds the newcomer as a learner, unless it is a member already.
func (m *memberCall) begin(ctx context.Context, a *addition) (*server.MemberReport, error) {
	r, err := m.look(ctx)
	if err != nil {
		return nil, err
	}
	q := server.MemberChange{Kind: "add-learner", Name: a.name, Peer: a.peer}
	if a.same {
		q.Replaces = a.old.ID
	}
	isNew := func(x server.MemberReport) bool { return x.Peer == a.peer && (a.old == nil || x.ID != a.old.ID) }
	at := slices.IndexFunc(r.Members, isNew)
	if at >= 0 {
		fmt.Fprintf(m.out, "%s is a member already, as %s; continuing with that member\n", a.peer, partOf(&r.Members[at]))
		return &r.Members[at], nil
	}
	report, err := m.change(ctx, q)
	if err != nil {
		return nil, err
	}
	at = slices.IndexFunc(report.Members, isNew)
	if at < 0 {
		return nil, cli.Failf("the new member was removed again by somebody else")
	}
	x := &report.Members[at]
	name := a.name
	if name == "" {
		name = "NAME"
	}
	command, keys, job := "serve", "", ""
	if m.keys.Secret.IsSet() { // only voters of veche elect have one
		command, keys, job = "elect ELECTION", m.keys.Text(), " -- COMMAND # with the secret and any --cluster-token of the other voters"
	} else if secure.FromContext(ctx).HasRoles() {
		keys = " --tls " + name // as veche certs calls their directory
	}
	fmt.Fprintf(m.out, "added %s as a learner with the id %x; if its server does not run yet, start it there:\n  veche %s --name %s%s --listen-peer %s --join %s%s\n",
		a.peer, uint64(x.ID), command, name, keys, a.peer, strings.Join(m.asked, ","), job)
	if !m.keys.Secret.IsSet() {
		fmt.Fprintln(m.out, "it needs its other settings too, such as --listen-client and --listen-zookeeper")
	}
	return x, nil
}

// swap makes the newcomer a voter and removes the old member, at once; in two
// steps while a program in the cluster is too old for that.
func (m *memberCall) swap(ctx context.Context, a *addition, x *server.MemberReport) error {
	promote, remove := server.MemberChange{Kind: "promote", ID: x.ID}, server.MemberChange{Kind: "remove", ID: a.old.ID}
	old := a.oldName()
	if !x.Learner {
		if err := m.finish(ctx, remove); err != nil {
			return err
		}
		fmt.Fprintf(m.out, "%s has taken the place of %s\n", m.nameNow(ctx, x), old)
		return nil
	}
	err := m.finish(ctx, promote, remove)
	if errors.Is(err, server.ErrLevel) {
		fmt.Fprintln(m.progress, "a server runs a release that is too old to replace a member in one step, so this takes two steps")
		if err = m.finish(ctx, promote); err == nil {
			err = m.finish(ctx, remove)
		}
	}
	if votesAlready(err) {
		err = m.finish(ctx, remove)
	}
	if err != nil {
		return err
	}
	fmt.Fprintf(m.out, "%s has taken the place of %s\n", m.nameNow(ctx, x), old)
	return nil
}

// finish makes a change whose learner had caught up a moment ago; when it has
// fallen behind again it is asked for once more.
func (m *memberCall) finish(ctx context.Context, changes ...server.MemberChange) error {
	for {
		_, err := m.change(ctx, changes...)
		if !isNotReady(err) {
			return err
		}
		t := time.NewTimer(memberPause)
		select {
		case <-t.C:
		case <-ctx.Done():
			t.Stop()
			return err
		}
	}
}

// left says in which state an addition was left, and how to go on.
func (m *memberCall) left(ctx context.Context, a *addition, x *server.MemberReport, err error) error {
	why := err.Error()
	if errors.Is(err, context.Canceled) {
		why = "interrupted"
	}
	state := "is a learner: it receives the data, but does not count towards a majority"
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), m.timeout) // ctx may have ended
	defer cancel()
	var now *server.MemberReport
	if r, e := m.look(ctx); e == nil {
		if now, e = findMember(r, x.ID.String()); e != nil {
			return cli.Failf("%s; somebody has removed the new member", why)
		}
		if !now.Learner {
			state = "votes"
		}
	} else {
		state = "was a learner when it was last seen"
	}
	name := view.NameOrID(x.Name, x.ID)
	text := fmt.Sprintf("%s; %s %s", why, name, state)
	if a.old != nil {
		text += fmt.Sprintf(", and %s is still a member", a.oldName())
	}
	return cli.Failf("%s\n  to go on:     %s\n  to undo it:   veche member remove %x%s", text, a.again, uint64(x.ID), m.endpointsText())
}

// nameNow is what the member is called by now: its server may have told.
func (m *memberCall) nameNow(ctx context.Context, x *server.MemberReport) string {
	if r, err := m.look(ctx); err == nil {
		if now, err := findMember(r, x.ID.String()); err == nil {
			x = now
		}
	}
	return view.NameOrID(x.Name, x.ID)
}
