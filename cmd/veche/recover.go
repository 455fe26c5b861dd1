package main

import (
	"os"

	"github.com/spf13/cobra"

	"veche/internal/daemon/cli"
	"veche/internal/daemon/repair"
)

const recoverLong = `Make a new cluster of one server from the contents of a data directory, when nothing
else helps: the quorum is lost for good, or the only server of a
cluster has a damaged log.

The command shows what is kept and what may be lost, asks for confirmation, and
replaces the old data. That is kept in the folder before-recovery, inside the data directory.

The new cluster has its own id, so no old member can talk to it. Its revisions start above
all that the old cluster may have used: clients that watch are told to read again. Start the
server with the same command line as before. The others join with empty data directories:
veche serve --join.

If several members survive, look at each one with --dry-run, and recover the one
whose last entry has the highest term, and among those the highest index. Never
recover two, and never start the lost members again: with their old disks they
would still be the old cluster.

All values on disk are read and checked first. The old and the new directory share their
files if they are on one file system. The server must not be running.`

func recoverCommand() *cobra.Command {
	r := repair.Recovery{Rename: os.Rename}
	cmd := &cobra.Command{
		Use: "recover", Short: "Make a new cluster from one server, when the quorum is lost for good or its log " +
			"is damaged", Long: recoverLong, Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			steps := stepsOf(cmd, r.Dir)
			defer steps.end()
			r.In, r.Out, r.Progress = cmd.InOrStdin(), steps.above(cmd.OutOrStdout()), steps.step
			if r.Dir == "" {
				return cli.Usagef("say with --data-dir which data directory has survived")
			}
			return r.Run(cmd.Context())
		},
	}
	cmd.Flags().StringVar(&r.Dir, "data-dir", "", "the data directory of the surviving server")
	cmd.Flags().StringVar(&r.To, "to", "", "write the new data directory to this path, and leave the old one unchanged")
	cmd.Flags().BoolVar(&r.DryRun, "dry-run", false, "only show what would be kept and what may be lost")
	cmd.Flags().BoolVar(&r.Yes, "yes", false, "do not ask for confirmation")
	r.Bump.AddFlag(cmd.Flags())
	return cmd
}
