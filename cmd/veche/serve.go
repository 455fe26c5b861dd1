package main

import (
	"os"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"veche/internal/daemon"
	"veche/internal/daemon/cli"
	"veche/internal/daemon/config"
	"veche/internal/service/api"
	"veche/internal/sys/relay"
)

const serveLong = `Run one server of a cluster. Every setting is a flag, an environment variable
(VECHE_DATA_DIR for --data-dir), or a line in the YAML file of --config. A flag
overrides a variable, and a variable overrides the file. etcd's flags, variables and
--config-file work too; veche etcd also has its defaults.

SIGTERM or Ctrl-C hands leadership over, lets requests finish and exits with 0; a
second one exits at once. Exit code 1: the server had to stop, 2: a setting is
wrong, 3: this server was removed from the cluster.

To bootstrap a cluster with one server, use veche found once. With several,
start all servers of --initial-cluster: they wait until all of them have met. To join
a running cluster, use --join with the client address of any member: the server is
added as a learner, gets the data, and becomes a voter when it has caught up. If users
are enabled, name root in VECHE_USER and VECHE_PASSWORD, or run member add first and
use the peer address of a member.

Later the data directory determines who the server is. --initial-cluster and --join
are then only addresses to try, so a machine may come back at another address with a
list that names it.

With --lease-reads the leader answers reads without asking the others, as long as
a majority has pledged to vote for no other server. That is correct only while no
member's clock drifts by more than --clock-drift.`

const foundLong = `Bootstrap a cluster of this server alone, and run it. Use this command once. Later,
start the server with veche serve and the same data directory; a directory that already
belongs to a cluster is refused. The other servers join with veche serve --join.

All settings of veche serve apply.`

func serveCommand() *cobra.Command {
	return serving(&cobra.Command{Use: "serve", Short: "Run one server of a cluster", Long: serveLong}, config.Config{})
}

func foundCommand() *cobra.Command {
	return serving(&cobra.Command{Use: "found", Short: "Bootstrap a cluster of one server, and run it",
		Long: foundLong}, config.Config{Found: true})
}

// serving makes cmd run a server by its settings.
func serving(cmd *cobra.Command, cfg config.Config) *cobra.Command {
	cmd.DisableFlagParsing = true // Config.Read takes single dashes too, and reports all problems at once
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if asksFor(args, "help", "h") {
			return cmd.Help()
		}
		cfg.Version = versionLine()
		if err := cfg.Read(cmd.Flags(), args, os.LookupEnv); err != nil {
			return err
		}
		cfg.NoteVariables(cmd.Flags(), os.Environ())
		out, err := cfg.OpenLog(cmd.OutOrStdout(), cmd.ErrOrStderr())
		if err != nil {
			return err
		}
		defer out.Close()
		log := relay.Logger(config.NewLogger(&cfg, out)) // standard error may be a full pipe
		defer relay.Flush(log, relay.FlushMax)
		ctx := cmd.Context()
		if cfg.Join != "" { // the members that it asks may need a user
			user, err := new(cli.UserFlags).Take(nil)
			if err != nil {
				return err
			}
			ctx = api.WithUser(ctx, user)
		}
		return daemon.Serve(ctx, &cfg, log, cmd.ErrOrStderr())
	}
	cfg.Flags(cmd.Flags())
	groupFlags(cmd, serveGroups)
	return cmd
}

// asksFor reports whether args has one of the switches, with one dash or two.
func asksFor(args []string, names ...string) bool {
	return slices.ContainsFunc(args, func(arg string) bool {
		return strings.HasPrefix(arg, "-") && slices.Contains(names, strings.TrimSuffix(strings.TrimLeft(arg, "-"), "=true"))
	})
}
