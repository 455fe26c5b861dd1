package main

import (
	"context"
	"fmt"
	"slices"
	"strconv"

	"github.com/spf13/cobra"

	"veche/internal/daemon/cli"
	"veche/internal/daemon/cli/view"
	"veche/internal/daemon/server"
)

const skipLong = `Let the cluster skip one entry of its log that crashes the servers that apply it.
After three or four crashes a server waits before such an entry: it still votes and can
lead, and veche status names the entry. Use this command if no other server can serve
clients, or if all of them have crashed.

After that no server applies the entry, and the client that wrote it is not told. Servers
that had applied it go back to a state without it. Ask any member; this needs a quorum.`

func skipCommand() *cobra.Command {
	var m memberCall
	cmd := &cobra.Command{
		Use: "skip INDEX", Short: "Skip an entry of the log that crashes the servers that apply it", Long: skipLong, Args: namedArgs,
		RunE: func(cmd *cobra.Command, args []string) error {
			entry, err := strconv.ParseUint(args[0], 10, 64)
			if err != nil || entry == 0 {
				return cli.Usagef("%q is not the index of an entry; veche status shows the entry at which a server waits", cli.Printable(args[0]))
			}
			return m.skip(cmd.Context(), entry)
		},
	}
	m.flags(cmd)
	return cmd
}

// skip has a server that waits before the entry lead, and that one have the cluster
// skip it.
func (m *memberCall) skip(ctx context.Context, entry uint64) error {
	r, err := m.look(ctx)
	if err != nil {
		return err
	}
	var addresses []string
	for _, x := range r.Members {
		if x.Client != "" {
			addresses = append(addresses, x.Client)
		}
	}
	var waits []*server.StatusReport
	for _, a := range view.AskAll(ctx, addresses, m.timeout) {
		if r := a.Report; r != nil && r.Held == entry && !r.Learner && r.Standing == "admitted" { // it can lead
			waits = append(waits, a.Report)
		}
	}
	if len(waits) == 0 {
		return cli.Failf("nothing was skipped: no voter that answers waits before entry %d; see veche status", entry)
	}
	if !slices.ContainsFunc(waits, func(w *server.StatusReport) bool { return w.ID == w.Leader.ID }) {
		ctx, cancel := context.WithTimeout(ctx, m.timeout)
		defer cancel()
		if _, err := server.Transfer(ctx, m.answered, &server.TransferRequest{To: waits[0].ID}); err != nil {
			return cli.Failf("nothing was skipped: a server that waits before the entry has to lead, and %s", transferFailure(err))
		}
	}
	if _, err := m.change(ctx, server.MemberChange{Kind: "skip", Entry: entry}); err != nil {
		return err
	}
	fmt.Fprintf(m.out, "entry %d is skipped: no server applies it\n", entry)
	return nil
}
