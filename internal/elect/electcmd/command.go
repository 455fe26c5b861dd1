package electcmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"runtime"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
	"google.golang.org/grpc"

	"veche/internal/daemon/cli"
	"veche/internal/daemon/config"
	"veche/internal/elect/secondary"
	"veche/internal/elect/steward"
	"veche/internal/elect/voter"
	"veche/internal/rules/election"
	"veche/internal/service/api"
	"veche/internal/sys/process"
	"veche/internal/sys/relay"
	"veche/internal/sys/secret"
	"veche/internal/sys/secure"
)

const electLong = `Run a command on one machine at a time. Each process that is started with the same NAME is a
candidate, and only the master runs its command. If that command or its machine fails, the next
candidate takes over. With --once, this is a distributed lock.

Say where the election is held:
  With PostgreSQL, put its URL into VECHE_STORE. The candidates need not reach each other.
  On three or more fixed machines, list them in --peers. Start all of them the first time, and
    give each a --data-dir that outlasts deploys.
  On Kubernetes, name a Lease object in --witness. The pods may come and go, from one replica up.
  Beside a running Veche or etcd cluster, name its servers in --endpoints.

Without PostgreSQL, candidates on several machines need a shared secret in VECHE_SECRET, or
certificates in --tls.

The command gets VECHE_ELECTION and the fencing token VECHE_TOKEN. If its term is lost, it gets
SIGTERM, and after --grace SIGKILL, before another one can start. Signals are forwarded to it.
What it leaves behind after a stop or a run has --stop-timeout to end.

Exit codes, besides the command's own, or 128 + its signal:
  2    a setting is wrong
  69   the cluster or the database refused this candidate, its voter failed, or this period's run failed
  75   veche elect was frozen or partly killed, or a run under --once or --once-per was cut short
  124  --wait ran out, or this period's run does not answer
  126  the command cannot be run
  127  the command was not found`

const electExample = `  VECHE_STORE=postgres://app@db/app veche elect job -- ./scheduler
  veche elect job --name a --peers a=h1:7000,b=h2:7000,c=h3:7000 --data-dir ~/job.veche --tls certs/a -- ./scheduler
  veche elect job --witness kubernetes:scheduler --secret-file veche.secret -- ./scheduler
  veche elect backup --endpoints h1:2379,h2:2379,h3:2379 --tls certs/app --once --wait 1m -- ./backup
  veche elect report --endpoints h1:2379,h2:2379,h3:2379 --tls certs/app --once-per 1d -- ./report`

// VoterFlags are the settings of veche serve that veche elect offers to a candidate that is a member.
var VoterFlags = []string{
	"data-dir", "listen-client", "listen-peer", "listen-http", "advertise-client", "advertise-peer", "http-hosts", "join", "cluster-token",
	"election-timeout", "heartbeat", "life-lanes", "insecure-i-understand",
}

// clusterFlags name a cluster, so they contradict --local.
var clusterFlags = []string{"endpoints", "peers", "join", "cluster-id"}

// electCall is the command line of veche elect.
type electCall struct {
	steward.Config
	command steward.Command
	wait    time.Duration

	name, endpoints, peers, clusterID string
	listenMetrics                     string
	keys                              cli.Keys
	stdio, killOverdue, local         bool
	deployed                          bool // an earlier steward of the application has let its deploy go on

	witness  witnessFlags
	store    storeFlags
	voter    config.Config
	settings *pflag.FlagSet // of the voter

	getenv func(string) string // returns the variables that an application sets for its steward
}

// New returns the command. version is that of the program.
func New(version string) *cobra.Command {
	return (&electCall{voter: config.Config{Embedded: true, Version: version}, getenv: os.Getenv}).declare()
}

// declare returns the command whose flags fill in e.
func (e *electCall) declare() *cobra.Command {
	e.settings = pflag.NewFlagSet("voter", pflag.ContinueOnError)
	cmd := &cobra.Command{
		Use: "elect NAME [flags] -- COMMAND [ARG...]", Short: "Run a command on one machine at a time, with " +
			"failover", Long: electLong, Example: electExample,
		RunE: func(cmd *cobra.Command, args []string) error {
			return reportFailure(cmd, e.stdio, e.run(cmd, args))
		},
	}
	cmd.SetFlagErrorFunc(func(cmd *cobra.Command, err error) error {
		stdio := e.stdio || (slices.Contains(os.Args, "--stdio") && !slices.Contains(os.Args, "--"))
		return reportFailure(cmd, stdio, cli.ExplainFlag(err))
	})
	fs := cmd.Flags()
	fs.StringVar(&e.name, "name", "", "name of this candidate, as in --peers (default: the one in a voter's certificate, or the host name)")
	fs.StringVar(&e.Value, "value", "", "what observers see of this candidate, such as its address (default: its name; "+
		"an application without --name, or one that shares a voter, adds its process id)")
	e.store.declare(fs)
	fs.StringVar(&e.clusterID, "cluster-id", "", "with --endpoints: use only this cluster, or one that is restored from it (default: the first that answers)")
	fs.StringVar(&e.peers, "peers", "",
		"name=host:port,…: the machines that elect the master among themselves, including this one")
	fs.BoolVar(&e.local, "local", false, "for development and tests: hold the elections in this process alone, which thus wins them all")
	e.witness.declare(fs)
	fs.StringVar(&e.endpoints, "endpoints", "", "client addresses of the cluster's members, comma-separated")
	e.declareTurns(fs)
	e.declareStop(fs)
	cli.KeysFlag(fs, &e.keys)
	fs.DurationVar(&e.TTL, "ttl", steward.DefaultTTL,
		"the failover time after the master's machine fails; at least 500ms, "+
			"and at most 10s with --witness; with --store, the default is 15s; with --once-per, half the period, "+
			"up to 10m")
	fs.DurationVar(&e.Grace, "grace", 0, "time for a job to end when its term is lost; at most a quarter of --ttl (default: a tenth)")
	fs.BoolVar(&e.command.Once, "once", false,
		"run the command at most once, as a lock: exit if the term is lost, instead of waiting for another")
	fs.Var((*cli.LongDuration)(&e.wait), "wait",
		"exit with 124 unless elected within this time; 0s takes only a free election "+
			"(default: no limit; with --once-per, one period and at least 5s)")
	fs.StringVar(&e.command.Contain, "contain", steward.Containments[0], "how the command's processes are found when its term ends: cgroup, mark (needs no privileges), or auto for the first that works")
	fs.StringVar(&e.Check, "check", "", "shell command that is run every --ttl; be a candidate only while it succeeds")
	fs.DurationVar(&e.CheckTimeout, "check-timeout", 0, "how long --check may take (default: --ttl, and at least 2s)")
	fs.DurationVar(&e.CheckStart, "check-start", 0, "for how long after an election --check may fail, while the job starts")
	fs.BoolVar(&e.stdio, "stdio", false,
		"campaign for the program that started this one, over standard input and output, as the packages do")
	fs.BoolVar(&e.killOverdue, "kill-overdue", false, "with --stdio: kill the program if a job outlasts its term, "+
		"and what it has started if it dies within one")
	fs.BoolVar(&e.Standby, "standby", false, "with --stdio: never become the master, as a test may want")
	fs.StringVar(&e.listenMetrics, "listen-metrics", "", "open this address for /metrics of this candidate's terms, without TLS or a password")
	e.voter.Flags(e.settings)
	for _, name := range VoterFlags {
		f := e.settings.Lookup(name)
		f.Usage = "as a member: " + f.Usage
		if strings.HasPrefix(name, "listen-") {
			f.DefValue = ""
		}
		fs.AddFlag(f)
	}
	fs.Lookup("data-dir").Usage = "as a member: directory for the log and the snapshots " +
		"(needed unless ./NAME.veche exists; with --witness, the default is a temporary one)"
	advertise := fs.Lookup("advertise-peer")
	advertise.Usage = strings.Replace(advertise.Usage, "--initial-cluster", "--peers", 1)
	fs.Lookup("listen-client").Usage = "as a member: open this address for clients that lack a member's keys"
	fs.Lookup("listen-http").Usage = "as a member: open this address for the dashboard and metrics"
	fs.Lookup("listen-peer").Usage = "as a member: address for the other members " +
		"(default: the one in --peers, or port 7000 with --witness)"
	fs.AddFlag(e.settings.Lookup("log-level"))
	fs.AddFlag(e.settings.Lookup("log-format"))
	return cmd
}

// reportMax is how long an error message may wait for a full pipe. A steward ignores SIGTERM.
const reportMax = 2 * time.Second

// reportFailure prints an error, also as the last line of the protocol, and returns its exit code.
func reportFailure(cmd *cobra.Command, stdio bool, err error) error {
	if err == nil || err.Error() == "" {
		return err
	}
	var writes sync.WaitGroup // side by side, since either pipe may be full
	complain := func() { fmt.Fprintf(cmd.ErrOrStderr(), "veche: %v\n", err) }
	logged := stdio && wantsLog(cmd.Flags(), os.Getenv)
	if !logged {
		writes.Go(complain)
	}
	if stdio {
		writes.Go(func() {
			if _, gone := cmd.OutOrStdout().Write(election.AppendLine(nil, "fatal", err.Error())); gone != nil && logged {
				complain()
			}
		})
	}
	printed := make(chan struct{})
	go func() { writes.Wait(); close(printed) }()
	select {
	case <-printed:
	case <-time.After(reportMax):
	}
	if e, ok := errors.AsType[*cli.Error](err); ok {
		return &cli.Error{Code: e.Code}
	}
	return &cli.Error{Code: cli.Usage}
}

func (e *electCall) run(cmd *cobra.Command, args []string) error {
	front := steward.Front()
	if err := e.keys.FindSecret(); err != nil {
		return err
	}
	secrets := secret.TakeVariables()
	if err := e.check(cmd, args); err != nil {
		return err
	}
	secrets = slices.Concat(secrets, e.witness.take(), e.store.take())
	prompt := cmd.ErrOrStderr()
	if e.stdio || front != nil {
		prompt = nil
	}
	user, err := e.keys.User.Take(prompt)
	if err != nil {
		return err
	}
	if !e.stdio && front == nil {
		return steward.RunFront(e.command.Election, append(secrets, cli.UserVariables(user)...))
	}
	process.LeaveOffspring() // a steward must outlive what has started it
	e.suitApplication(cmd.Flags())
	log, out := e.newLogger(wantsLog(cmd.Flags(), os.Getenv), process.QuietPipe(os.Stdout), cmd.ErrOrStderr())
	e.Log = relay.Logger(log.With("candidate", e.name))
	defer relay.Flush(e.Log, relay.FlushMax)
	if e.stdio {
		stderr, file := lastingStderr(cmd.ErrOrStderr())
		e.Stderr, e.StderrFile = relay.Logger(config.NewLogger(&e.voter, stderr).With("candidate", e.name)), file
		defer relay.Flush(e.Stderr, relay.FlushMax)
	}
	ctx, err := e.prepare(cmd.Context(), user)
	if err != nil {
		return err
	}
	if serves := e.Voter != nil && e.voter.ListenClient != ""; !serves && os.Getenv("GOMAXPROCS") == "" {
		runtime.GOMAXPROCS(1) // a second thread would wake for each ask and heartbeat, and find no work
	}
	if e.stdio {
		return steward.Stdio(ctx, e.Config, out, e.killOverdue)
	}
	return steward.RunCommand(ctx, e.Config, e.command, front)
}

// check checks the whole command line.
func (e *electCall) check(cmd *cobra.Command, args []string) error {
	e.readListVariables()
	fs := cmd.Flags()
	err := cmp.Or(e.checkJob(cmd, args), e.checkTurns(fs), e.checkStop(fs), e.checkService(fs), e.checkMetrics())
	e.fitPeriod(fs)
	return cmp.Or(err, e.CheckSettings())
}

// prepare returns the context of the steward, with its user and keys. It needs the log.
func (e *electCall) prepare(ctx context.Context, user *api.User) (context.Context, error) {
	e.explainService()
	e.prepareMetrics()
	e.prepareDeploy()
	if !e.local && (e.Voter != nil || e.Ephemeral != nil) {
		e.Process = secondary.New(&e.voter, e.Deploy, e.Log)
	}
	ctx = api.WithUser(ctx, user)
	if e.Voter == nil && e.Store == nil {
		open := e.keys.Open
		if e.Ephemeral != nil {
			open = e.voter.OpenOwnKeys
		}
		keys, err := open(e.Log)
		if err != nil {
			return nil, err
		}
		ctx = secure.NewContext(ctx, keys)
	}
	return ctx, nil
}

// checkJob checks the arguments, and the flags that depend on the kind of job.
func (e *electCall) checkJob(cmd *cobra.Command, args []string) (err error) {
	waits := cmd.Flags().Changed("wait")
	switch {
	case e.stdio && (len(args) > 0 || e.command.Once || waits):
		return cli.Usagef("--stdio takes no election, command, --once or --wait; the program names its elections itself")
	case e.stdio && cmd.Flags().Changed("contain"):
		return cli.Usagef("--contain is for a command; with --stdio the programs of a term are always found by a mark")
	case e.stdio:
		return nil
	case !slices.Contains(steward.Containments, e.command.Contain):
		return cli.Usagef("--contain is %q; it must be one of %s", e.command.Contain, strings.Join(steward.Containments, ", "))
	case e.killOverdue:
		return cli.Usagef("--kill-overdue needs --stdio; a command is always killed in time")
	case e.Standby:
		return cli.Usagef("--standby needs --stdio; the command would never run")
	case cmd.ArgsLenAtDash() != 1 || len(args) < 2:
		return cli.Usagef("name one election, then --, then the command: veche elect job -- ./scheduler")
	case e.wait < 0:
		return cli.Usagef("--wait must not be negative")
	case waits:
		e.command.Wait = &e.wait
	}
	e.command.Election, e.command.Args = args[0], args[1:]
	if err := election.Check(e.command.Election, ""); err != nil {
		return cli.Usagef("%v", err)
	}
	if e.command.Path, err = process.Lookup(args[1]); err != nil {
		return &cli.Error{Code: process.ExitCodeOf(err), Text: err.Error()}
	}
	return nil
}

// checkService checks where the election is held, and names the candidate.
func (e *electCall) checkService(fs *pflag.FlagSet) (err error) {
	if !e.keys.HasFiles() && !e.keys.Secret.IsSet() {
		e.keys.Dir = cmp.Or(e.keys.Dir, os.Getenv("VECHE_TLS"))
	}
	if at := slices.IndexFunc(clusterFlags, fs.Changed); e.local && at >= 0 {
		return cli.Usagef("--local cannot be combined with --%s: it uses no cluster, and would make every candidate a master", clusterFlags[at])
	}
	if used, err := e.checkStore(fs); used {
		return err
	}
	if err := e.checkWitness(fs); err != nil {
		return err
	}
	votes := fs.Changed("peers") || fs.Changed("join") || e.witness.text != ""
	switch {
	case votes && fs.Changed("endpoints"):
		return cli.Usagef("--endpoints uses a running cluster, and --peers or --join make this candidate a part of one; choose one")
	case fs.Changed("peers") && e.peers == "", fs.Changed("endpoints") && e.endpoints == "":
		return cli.Usagef("the list of --peers or --endpoints is empty")
	case votes && fs.Changed("cluster-id"):
		return cli.Usagef("--cluster-id needs --endpoints; a voter knows its cluster from its data directory")
	}
	if votes {
		err = e.checkVoter(fs)
	} else {
		err = e.checkEndpoints(fs)
	}
	if e.local {
		e.Voter, e.Local = startLocal, true
	}
	e.setName(fs)
	return err
}

func (e *electCall) setName(fs *pflag.FlagSet) {
	if e.Name = e.name; !fs.Changed("value") {
		if e.Value = e.name; e.stdio {
			e.WorkerValue = fmt.Sprint(e.name, "/", os.Getppid())
		}
		if e.stdio && !fs.Changed("name") && (e.Voter == nil || e.local) { // several workers may run on this machine
			e.Value = e.WorkerValue
		}
	}
}

func startLocal(context.Context) (steward.Voter, *grpc.ClientConn, error) {
	l, err := voter.StartLocal()
	if err != nil {
		return nil, nil, err
	}
	return l, l.Conn, nil
}

// explainService logs the settings under which each machine may get a master of its own.
func (e *electCall) explainService() {
	switch {
	case e.Store != nil:
		e.explainStore()
	case e.local:
		e.Log.Info("local mode: the elections are in this process alone, and no other machine knows of them")
	}
}

func (e *electCall) checkEndpoints(fs *pflag.FlagSet) (err error) {
	if at := slices.IndexFunc(VoterFlags, fs.Changed); at >= 0 {
		return cli.Usagef("--%s is a setting of a voter, and needs --peers or --witness", VoterFlags[at])
	}
	if e.keys.Text() == "" && !e.keys.Secret.IsSet() && strings.Contains(strings.ToLower(e.endpoints), "https://") {
		return cli.Usagef("--endpoints asks for TLS; name the directory of this client's keys with --tls, or their files with --cacert, --cert and --key")
	}
	if e.endpoints == "" && !e.local {
		return e.refuseToGuess()
	}
	if e.Endpoints, err = cli.ParseEndpoints(e.endpoints); err != nil {
		return cli.Usagef("--endpoints: %v", err)
	}
	if fs.Changed("cluster-id") {
		if e.Known, err = election.ParseKnown(e.clusterID); err != nil {
			return cli.Usagef("--cluster-id is %q: %v; veche status shows it", e.clusterID, err)
		}
	}
	return e.checkClient()
}

// refuseToGuess refuses a candidate without a setting. Whatever server it found might not be that of the others.
func (e *electCall) refuseToGuess() error {
	settings := "give one of --store, --peers, --witness and --endpoints, or --local for development"
	if e.stdio {
		settings = "set one of store, peers, witness and endpoints (or nodes in Erlang), or local for development"
	}
	return cli.Usagef("nothing says where the elections are held, and VECHE_STORE and VECHE_WITNESS are empty; %s", settings)
}

// checkDataDir refuses a new voter whose directory would be made in the working directory by mistake.
func (e *electCall) checkDataDir(given string) error {
	switch _, err := os.Stat(e.voter.DataDir); {
	case err == nil || e.voter.Ephemeral != nil:
	case given == "":
		return cli.Usagef("a voter needs a directory that outlasts deploys; name it with --data-dir, or with data_dir in a "+
			"package. If this voter has run before, move %s from its former working directory to that path", e.voter.DataDir)
	case strings.IndexAny(given, "~$%") == 0:
		return cli.Usagef("nothing has expanded the %c in the data directory %s; give the whole path", given[0], given)
	}
	return nil
}

// checkClient checks what all candidates that never vote have in common.
func (e *electCall) checkClient() (err error) {
	word := e.getenv(election.KnownVariable)
	if e.stdio && word != "" && word != election.NothingKnown {
		if e.Known, err = election.ParseKnown(word); err != nil {
			return cli.Usagef("%s is %q; it must be %s at the first start, and afterwards what the last steward "+
				"has sent in its line \"known\". A package sets it by itself",
				election.KnownVariable, word, election.NothingKnown)
		}
	}
	if e.name == "" {
		if e.name, err = os.Hostname(); err != nil {
			return cli.Usagef("this machine has no name (%v); give the candidate one with --name", err)
		}
	}
	return e.voter.CheckLogs()
}

func (e *electCall) checkVoter(fs *pflag.FlagSet) (err error) {
	if e.keys.HasFiles() {
		return cli.Usagef("--cacert, --cert and --key are for --endpoints; a voter takes its keys from --tls")
	}
	e.voter.VoterCommand, e.voter.Secret = e.commandLine(fs), e.keys.Secret
	given := map[string]string{}
	for name, value := range map[string]string{"name": e.name, "tls": e.keys.Dir, "initial-cluster": e.peers} {
		if value != "" {
			given[name] = value
		}
	}
	fs.Visit(func(f *pflag.Flag) {
		if e.settings.Lookup(f.Name) == f {
			given[f.Name], f.Changed = f.Value.String(), false // or the other set would not record it
		}
	})
	for name, value := range given {
		err = errors.Join(err, e.settings.Set(name, value))
	}
	if err := cmp.Or(err, e.voter.Load(e.settings)); err != nil {
		return err
	}
	e.voter.Found = e.peers != "" && !strings.Contains(strings.Trim(e.peers, ", "), ",")
	e.voter.VoterTTL = e.TTL
	e.voter.TimeoutLimit = e.TTL / 4 // timeouts are drawn up to twice that, and longer ones would end every term
	if err := e.voter.Check(); err != nil {
		return err
	}
	if err := e.checkDataDir(given["data-dir"]); err != nil {
		return err
	}
	e.name = cmp.Or(e.voter.Name, e.voter.DataDir)
	if e.voter.Ephemeral != nil {
		if host, err := os.Hostname(); err == nil && e.voter.TLS != "" && !fs.Changed("name") {
			e.name = host // the certificate names the voter, and all candidates may have the same one
		}
		e.Ephemeral = e.startEphemeral
		return nil
	}
	e.Voter = func(ctx context.Context) (steward.Voter, *grpc.ClientConn, error) {
		v, err := voter.Embed(ctx, &e.voter, e.Log)
		if err != nil {
			return nil, nil, err
		}
		return v, v.Conn, nil
	}
	return nil
}

// commandLine returns a function that returns this command line with another --peers flag. Anyone
// who may read the status sees it, so it leaves out what may be secret.
func (e *electCall) commandLine(fs *pflag.FlagSet) func(peers string) string {
	var flags, hidden []string
	fs.Visit(func(f *pflag.Flag) {
		switch f.Name {
		case "peers":
		case "user", "password", "check", "witness":
			hidden = append(hidden, "--"+f.Name)
		default:
			flags = append(flags, cli.FlagText(f.Name, f.Value.String()))
		}
	})
	rest := "-- COMMAND"
	if len(hidden) > 0 {
		rest += " # also keep " + strings.Join(hidden, " and ")
	}
	return func(peers string) string {
		if e.stdio {
			return peers + ", which is the setting peers of the packages"
		}
		return strings.Join(slices.Concat([]string{"veche elect", cli.Word(e.command.Election), peers}, flags, []string{rest}), " ")
	}
}
