package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/signal"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"charm.land/lipgloss/v2"
	"github.com/spf13/cobra"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"

	"veche/internal/daemon/cli"
	"veche/internal/daemon/cli/view"
	"veche/internal/daemon/config"
	"veche/internal/daemon/datadir"
	"veche/internal/daemon/server"
	"veche/internal/sys/endpoint"
	"veche/internal/sys/secure"
)

const memberLong = `Show the members of a cluster, and change them while it runs. MEMBER is a name, an
id in hex, or an address of the member. Ask any member for a change: the leader
carries it out, and needs a quorum for that.`

// memberCall is what every subcommand of veche member is told.
type memberCall struct {
	endpoints string
	keys      cli.Keys
	timeout   time.Duration
	asked     []string // endpoints, parsed
	answered  string   // the one that look found
	cluster   string   // the one that all of them belong to, once look has asked
	out       io.Writer
	progress  io.Writer // for a person who waits
	tty       bool      // progress is a screen
}

func memberCommand() *cobra.Command {
	var m memberCall
	cmd := &cobra.Command{Use: "member", Short: "List, add, promote, replace and remove members of a cluster", Long: memberLong}
	m.flags(cmd)
	var setting finder
	setting.Declare(cmd.PersistentFlags())
	parse := cmd.PersistentPreRunE
	cmd.PersistentPreRunE = func(cmd *cobra.Command, args []string) (err error) {
		if err = parse(cmd, args); err == nil {
			m.asked, err = setting.find(cmd, m.asked, m.timeout)
		}
		return err
	}
	cmd.AddCommand(m.listCommand(), m.addCommand(), m.promoteCommand(), m.removeCommand(), m.replaceCommand(), m.updateCommand())
	return cmd
}

// flags declares what all subcommands share, and parses it before they run.
func (m *memberCall) flags(cmd *cobra.Command) {
	cmd.PersistentFlags().StringVar(&m.endpoints, "endpoints", "", "client addresses of members, comma-separated; one that answers is enough (default: the servers on this machine)")
	cli.KeysFlag(cmd.PersistentFlags(), &m.keys)
	cmd.PersistentFlags().DurationVar(&m.timeout, "timeout", 10*time.Second, "how long to wait for each answer")
	cmd.PersistentPreRunE = func(cmd *cobra.Command, _ []string) (err error) {
		m.out, m.progress = cmd.OutOrStdout(), cmd.ErrOrStderr()
		m.tty = cli.IsTerminal(m.progress)
		if m.timeout <= 0 {
			return cli.Usagef("--timeout must be a positive time, like 10s")
		}
		if m.asked, err = cli.ParseEndpoints(m.endpoints); err != nil {
			return cli.Usagef("--endpoints: %v", err)
		}
		return cli.UseKeys(cmd, &m.keys)
	}
}

// interruptible gives a context that ends with Ctrl-C.
func interruptible(cmd *cobra.Command) (context.Context, context.CancelFunc) {
	return signal.NotifyContext(cmd.Context(), syscall.SIGTERM, os.Interrupt)
}

func (m *memberCall) listCommand() *cobra.Command {
	var output string
	cmd := &cobra.Command{
		Use: "list", Short: "Show the members", Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if output != "text" && output != "json" {
				return cli.Usagef("-o is %q; it must be text or json", output)
			}
			r, err := m.look(cmd.Context())
			if err != nil {
				return err
			}
			if output == "json" {
				enc := json.NewEncoder(m.out)
				enc.SetIndent("", "  ")
				return enc.Encode(r.Members)
			}
			_, err = io.WriteString(m.out, memberTable(r, cli.WantsColour(m.out)))
			return err
		},
	}
	cmd.Flags().StringVarP(&output, "output", "o", "text", "text or json")
	return cmd
}

// memberTable shows the members as one of them knows them.
func memberTable(r *server.StatusReport, colour bool) string {
	t := cli.Table{Header: []string{"NAME", "ID", "PART", "STARTED", "PRIORITY", "LEVEL", "PEER", "CLIENT"}, Colour: colour}
	quiet := lipgloss.NewStyle().Faint(true)
	for _, x := range slices.SortedStableFunc(slices.Values(r.Members), func(a, b server.MemberReport) int { return strings.Compare(a.Name, b.Name) }) {
		row := []cli.Cell{{Text: cli.Printable(x.Name)}, {Text: x.ID.String()}, {Text: partOf(&x)}, {Text: map[bool]string{true: "yes", false: "no"}[x.Started]},
			{Text: strconv.Itoa(int(x.Priority)), Right: true}, {Text: strconv.Itoa(x.Level), Right: true}, {Text: cli.Printable(x.Peer)}, {Text: cli.Printable(x.Client)}}
		if x.Name == "" {
			row[0] = cli.Cell{Text: "—", Style: &quiet}
		}
		t.Rows = append(t.Rows, row)
	}
	text := t.String()
	switch {
	case r.Changing != nil:
		text += changingText(r.Changing) + "\n"
	case r.Pending:
		text += "a change of the members waits for a quorum\n"
	}
	return text
}

// partOf says what a member counts.
func partOf(m *server.MemberReport) string {
	switch {
	case m.Learner:
		return "learner"
	case m.Leaving:
		return "leaving"
	}
	return "voter"
}

// changingText tells of a joint configuration.
func changingText(c *server.ChangingReport) string {
	names := func(list []server.Named) string {
		var all []string
		for _, n := range list {
			all = append(all, view.NameOrID(n.Name, n.ID))
		}
		return strings.Join(all, ", ")
	}
	return fmt.Sprintf("the voters change from %s to %s; until that is done, both majorities decide", names(c.Old), names(c.New))
}

func (m *memberCall) promoteCommand() *cobra.Command {
	var force bool
	cmd := &cobra.Command{
		Use: "promote MEMBER", Short: "Make a learner that has caught up a voter", Args: namedArgs,
		RunE: func(cmd *cobra.Command, args []string) error {
			return m.simple(cmd.Context(), "promote", args[0], force, "%s votes now")
		},
	}
	cmd.Flags().BoolVar(&force, "force", false, "even if it is behind, or too few voters answer")
	return cmd
}

func (m *memberCall) removeCommand() *cobra.Command {
	var force bool
	cmd := &cobra.Command{
		Use: "remove MEMBER", Short: "Remove a member; its server stops, and its data directory can no longer be used", Args: namedArgs,
		RunE: func(cmd *cobra.Command, args []string) error {
			done := "%[1]s is no longer a member; move its data directory away before a server joins from there again"
			if m.keys.Secret.IsSet() {
				done += "\nThe secret still lets it change everything; change the secret if you no longer trust its machine"
			} else if secure.FromContext(cmd.Context()).HasRoles() {
				done += "\nIts certificate still lets it change everything; revoke it with: veche certs --revoke %[1]s"
			}
			return m.simple(cmd.Context(), "remove", args[0], force, done)
		},
	}
	cmd.Flags().BoolVar(&force, "force", false, "even if too few of the remaining voters answer, or it may have the last copy of a damaged value")
	return cmd
}

// simple makes one change to one member, and says that it is done.
func (m *memberCall) simple(ctx context.Context, kind, who string, force bool, done string) error {
	r, err := m.look(ctx)
	if err != nil {
		return err
	}
	x, err := findMember(r, who)
	if err != nil {
		return err
	}
	if _, err := m.change(ctx, server.MemberChange{Kind: kind, ID: x.ID, Force: force}); err != nil {
		return err
	}
	fmt.Fprintf(m.out, done+"\n", view.NameOrID(x.Name, x.ID))
	return nil
}

func (m *memberCall) updateCommand() *cobra.Command {
	var name, peer, client string
	var prio config.Priority
	cmd := &cobra.Command{
		Use: "update MEMBER", Short: "Change the name, address or priority of a member", Args: namedArgs,
		RunE: func(cmd *cobra.Command, args []string) error {
			q := server.MemberChange{Kind: "update", Name: name, Priority: prio.Pointer()}
			switch {
			case name == "" && peer == "" && client == "" && q.Priority == nil:
				return cli.Usagef("there is nothing to change; pass --name, --peer, --client or --priority")
			case name != "" && !config.GoodName(name):
				return cli.Usagef("the name %q cannot be used; a name has 1 to %d letters, digits, dots, dashes or underscores", name, config.MaxNameBytes)
			}
			var err error
			if q.Peer, err = memberAddr(cmd.Context(), "--peer", peer); err != nil {
				return err
			}
			if q.Client, err = memberAddr(cmd.Context(), "--client", client); err != nil {
				return err
			}
			r, err := m.look(cmd.Context())
			if err != nil {
				return err
			}
			x, err := findMember(r, args[0])
			if err != nil {
				return err
			}
			q.ID = x.ID
			if _, err := m.change(cmd.Context(), q); err != nil {
				return err
			}
			fmt.Fprintf(m.out, "%s has been updated\n", view.NameOrID(x.Name, x.ID))
			return nil
		},
	}
	cmd.Flags().StringVar(&name, "name", "", "its name")
	cmd.Flags().StringVar(&peer, "peer", "", "its address for the other servers, host:port")
	cmd.Flags().StringVar(&client, "client", "", "its address for clients, host:port; a running server sets this itself")
	cmd.Flags().Var(&prio, "priority", "0 to 254, and 255 counts as 254: a higher one is preferred as the leader")
	return cmd
}

// memberAddr reads an address that others can dial: host:port or URLs. An empty one stays empty.
func memberAddr(ctx context.Context, what, s string) (string, error) {
	if strings.TrimSpace(s) == "" {
		return "", nil
	}
	peers, err := config.ParsePeers("x="+s, secure.FromContext(ctx).HasRoles())
	if err != nil {
		return "", cli.Usagef("%s %q is not an address that others can dial; it must have the form host:port, and at most %d bytes", what, s, config.MaxAddressBytes)
	}
	return peers[0].Addr, nil
}

// look is firstReport, except that it turns from a paused or stuck member to one that knows the present members.
func (m *memberCall) look(ctx context.Context) (*server.StatusReport, error) {
	r, err := m.firstReport(ctx)
	if err != nil || !view.Outdated(r) {
		return r, err
	}
	e, current := view.CurrentReport(ctx, r, m.asked, m.timeout)
	if current == nil {
		return r, nil
	}
	m.asked, m.answered = append([]string{e}, slices.DeleteFunc(m.asked, func(other string) bool { return other == e })...), e
	return current, nil
}

// firstReport asks the endpoints, one after the other, until one answers. The first time it
// asks all of them, and refuses to go on if they belong to several clusters.
func (m *memberCall) firstReport(ctx context.Context) (*server.StatusReport, error) {
	if m.cluster == "" {
		answers := view.AskAll(ctx, m.asked, m.timeout)
		if err := view.OneCluster(answers); err != nil {
			return nil, err
		}
		for _, a := range answers {
			if a.Report != nil {
				m.cluster, m.answered = a.Report.Cluster, a.Endpoint
				return a.Report, nil
			}
		}
		return nil, view.NoReport(answers)
	}
	var failed []view.Answer
	for _, e := range m.asked {
		ctx, cancel := context.WithTimeout(ctx, m.timeout)
		r, err := view.FetchReport(ctx, e)
		if err == nil {
			cancel()
			m.answered = e
			return r, nil
		}
		failed = append(failed, view.Answer{Endpoint: e, Err: view.PlainNetError(ctx, err), Refused: view.IsRefusal(err)})
		cancel()
	}
	return nil, view.NoReport(failed)
}

// change asks for changes that happen all at once, of one endpoint after the
// other until one has an answer. What has been done already is done.
func (m *memberCall) change(ctx context.Context, changes ...server.MemberChange) (*server.ChangeReport, error) {
	for k := range changes {
		if changes[k].ID == 0 {
			changes[k].ID = server.ID(datadir.Random64()) // the same in every try
		}
	}
	var last error
	begun := false // an attempt had no answer, so it may still succeed
	for _, e := range m.asked {
		attempt, cancel := context.WithTimeout(ctx, m.timeout)
		r, err := server.Change(attempt, e, &server.ChangeRequest{Changes: changes, Again: last != nil || len(changes) > 1, Cluster: m.cluster})
		cancel()
		if err == nil {
			return r, nil
		}
		if errors.Is(err, rpctypes.ErrGRPCUnhealthy) || errors.Is(err, rpctypes.ErrGRPCLearnerNotReady) {
			return nil, fmt.Errorf("%w%s", &changeError{err, begun}, m.findingsAt(ctx, e))
		}
		if last = err; isVerdict(err) {
			break
		}
		begun = begun || !errors.Is(err, syscall.ECONNREFUSED)
	}
	return nil, &changeError{last, begun}
}

// findingsAt returns a further line for each member that an endpoint finds stuck or behind.
func (m *memberCall) findingsAt(ctx context.Context, endpoint string) (lines string) {
	ctx, cancel := context.WithTimeout(ctx, m.timeout)
	defer cancel()
	if v := view.Fetch(ctx, endpoint); v.Judges() {
		for _, f := range v.Report.Progress.Findings {
			lines += "\n" + cli.Printable(f.Text)
		}
	}
	return lines
}

// isVerdict says whether an error is the cluster's word, and no other member
// would say anything else.
func isVerdict(err error) bool {
	for word := range verdicts {
		if errors.Is(err, word) {
			return true
		}
	}
	return false
}

// verdicts are etcd's errors with what a person should know about them.
var verdicts = map[error]string{
	rpctypes.ErrGRPCMemberNotFound:         "there is no such member; see veche member list",
	rpctypes.ErrGRPCMemberExist:            "there is, or was, a member with that id; an id is never used again",
	rpctypes.ErrGRPCPeerURLExist:           "another member has that peer address; see veche member list",
	rpctypes.ErrGRPCMemberBadURLs:          "that is not an address that others can dial; it must have the form host:port",
	rpctypes.ErrGRPCMemberNotLearner:       "it is no learner, so it cannot be promoted",
	rpctypes.ErrGRPCLearnerNotReady:        "it has not caught up with the leader; wait, or pass --force to let it vote at once",
	rpctypes.ErrGRPCTooManyLearners:        "there are too many learners; promote or remove one first",
	rpctypes.ErrGRPCMemberNotEnoughStarted: "after this change, too few of the voters would ever have been started; start them first, or add them as learners",
	rpctypes.ErrGRPCUnhealthy:              "after this change, too few of the voters would answer the leader, make progress and have room for the store; start or repair them first, or pass --force",
}

// changeError is a change that was refused, in words for a person.
type changeError struct {
	err   error
	begun bool // an earlier attempt may still succeed
}

// Error says what to do, if it is known.
func (e *changeError) Error() string {
	for word, text := range verdicts {
		switch {
		case !errors.Is(e.err, word):
		case e.begun:
			return "refused: " + text + "; but an earlier attempt had no answer, and may still succeed: see veche member list"
		default:
			return "nothing was changed: " + text
		}
	}
	return view.ChangeText(e.err)
}

// Unwrap gives the gRPC status.
func (e *changeError) Unwrap() error { return e.err }

// findMember finds a member by name, id or address.
func findMember(r *server.StatusReport, who string) (*server.MemberReport, error) {
	is := func(m server.MemberReport) bool {
		return who != "" && (m.Name == who || m.ID.String() == strings.ToLower(strings.TrimPrefix(who, "0x")) || endpoint.Overlap(m.Peer, who) || endpoint.Overlap(m.Client, who))
	}
	// A name goes before an id that is spelled alike.
	at := slices.IndexFunc(r.Members, func(m server.MemberReport) bool { return m.Name != "" && m.Name == who })
	if at >= 0 {
		for _, m := range r.Members[at+1:] {
			if m.Name == who {
				return nil, cli.Usagef("one member called %s replaces another: %s (%s) and %s (%s); name the id", who, r.Members[at].ID, partOf(&r.Members[at]), m.ID, partOf(&m))
			}
		}
	} else {
		at = slices.IndexFunc(r.Members, is)
	}
	if at >= 0 {
		return &r.Members[at], nil
	}
	var names []string
	for _, m := range r.Members {
		names = append(names, view.NameOrID(m.Name, m.ID))
	}
	return nil, cli.Usagef("no member is called %q; there are %s", cli.Printable(who), strings.Join(names, ", "))
}
