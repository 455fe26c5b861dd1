package main

import (
	"context"
	"fmt"
	"time"

	"github.com/spf13/cobra"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"veche/internal/daemon/cli"
	"veche/internal/daemon/cli/view"
	"veche/internal/daemon/server"
)

const transferLong = `Hand leadership over to the voter of --to, or to the best one. The leader first
brings that voter up to date; writes wait meanwhile. Ask any member.

This moves Raft's leader, which orders the writes. The master of an election stays
where it is. To move that, restart it, or give the candidates a --priority.`

// mastersStay follows a transfer in a cluster that has masters.
const mastersStay = "That has moved Raft's leader, and the masters stay. To move a master, restart it; " +
	"see docs/operate/troubleshooting.md#force-a-manual-failover."

func transferCommand() *cobra.Command {
	var m memberCall
	var to string
	cmd := &cobra.Command{
		Use: "transfer", Short: "Make another member Raft's leader", Long: transferLong, Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			r, err := m.look(cmd.Context())
			if err != nil {
				return err
			}
			var q server.TransferRequest
			if to != "" {
				x, err := findMember(r, to)
				switch {
				case err != nil:
					return err
				case x.Learner:
					return cli.Usagef("%s is a learner and cannot lead; promote it first: veche member promote %s", view.NameOrID(x.Name, x.ID), view.NameOrID(x.Name, x.ID))
				}
				q.To = x.ID
			}
			ctx, cancel := context.WithTimeout(cmd.Context(), m.timeout)
			defer cancel()
			moved, err := server.Transfer(ctx, m.answered, &q)
			switch {
			case err != nil:
				return cli.Failf("%s", transferFailure(err))
			case moved.From.ID == moved.To.ID:
				fmt.Fprintf(m.out, "%s leads already\n", view.NameOrID(moved.To.Name, moved.To.ID))
			default:
				fmt.Fprintf(m.out, "%s handed over to %s, which leads in term %d\n", view.NameOrID(moved.From.Name, moved.From.ID), view.NameOrID(moved.To.Name, moved.To.ID), moved.Term)
				if hasMasters(ctx, view.Member{Endpoint: m.answered, Report: r}) {
					fmt.Fprintln(cmd.ErrOrStderr(), mastersStay)
				}
			}
			return nil
		},
	}
	m.flags(cmd)
	cmd.Flags().StringVar(&to, "to", "", "the new leader, by name, id or address (default: the voter with the longest log)")
	return cmd
}

// hasMasters reports whether a member soon tells of any. The answer decides only on a hint.
func hasMasters(ctx context.Context, v view.Member) bool {
	ctx, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()
	masters := view.FetchMasters(ctx, v)
	return masters != nil && masters.Count > 0
}

// transferFailure describes the error of a transfer. Only a refusal shows that nothing has happened.
func transferFailure(err error) string {
	switch status.Code(err) {
	case codes.Unknown, codes.Unavailable, codes.DeadlineExceeded, codes.Canceled:
		return "leadership may or may not have moved: " + view.ChangeText(err) + "; veche status shows who leads"
	default:
		return "leadership did not move: " + view.ChangeText(err)
	}
}
