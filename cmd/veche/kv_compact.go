package main

import (
	"context"
	"errors"
	"fmt"
	"strconv"

	"github.com/spf13/cobra"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"

	"veche/internal/daemon/cli"
)

const compactLong = `Discard the history before a revision, by default the current one. That frees the space
of deleted and overwritten values, and changes no current key. Clients can no longer read
or watch from an earlier revision. A history that is compacted already is no failure.

If users are enabled, this needs the role root.`

// compactJSON is the output of veche compact.
type compactJSON struct {
	Revision int64 `json:"compact_revision"`
	Already  bool  `json:"already_compacted"`
	Before   int64 `json:"bytes_before,omitempty"`
	After    int64 `json:"bytes_after,omitempty"`
}

func compactCommand() *cobra.Command {
	k := &kvCall{patient: true}
	cmd := k.command(&cobra.Command{Use: "compact [REVISION]", Short: "Free space by discarding the history of the keys", Long: compactLong, Args: namedArgs}, k.compact)
	k.outputFlag(cmd)
	return cmd
}

func (k *kvCall) compact(ctx context.Context, args []string) (err error) {
	var c compactJSON
	if len(args) > 0 {
		if c.Revision, err = strconv.ParseInt(args[0], 10, 64); err != nil || c.Revision < 1 {
			return cli.Usagef("the revision is %q; it must be a number from 1, or left out for the current one", args[0])
		}
	}
	now, err := ask(ctx, k, pb.KVClient.Range, &pb.RangeRequest{Key: []byte{0}, CountOnly: true}) // linearizable, unlike a status
	switch current := now.GetHeader().GetRevision(); {
	case err != nil:
		return err
	case c.Revision > current:
		return cli.Failf("there is no revision %d yet; the current one is %d", c.Revision, current)
	case c.Revision == 0:
		c.Revision = current
	}
	c.Before = k.storeSize(ctx)
	if c.Already, err = k.compactAt(ctx, c.Revision); err != nil {
		return err
	}
	text := fmt.Sprintf("compacted the history up to revision %d", c.Revision)
	if c.Already {
		text = fmt.Sprintf("the history up to revision %d is compacted already", c.Revision)
	}
	if c.After = k.storeSize(ctx); c.After > 0 {
		text += "; the store has " + cli.SizeText(uint64(c.After))
		if c.Before > c.After {
			text += ", and had " + cli.SizeText(uint64(c.Before))
		}
	}
	return k.say(text, c)
}

// compactAt compacts the history up to a revision, and reports whether that was done before.
func (k *kvCall) compactAt(ctx context.Context, revision int64) (already bool, _ error) {
	_, err := ask(ctx, k, pb.KVClient.Compact, &pb.CompactionRequest{Revision: revision})
	if errors.Is(err, rpctypes.ErrGRPCCompacted) {
		return true, nil
	}
	return false, err
}

// storeSize returns the size of the store at the member that has answered last, or 0 if it does not say.
func (k *kvCall) storeSize(ctx context.Context) int64 {
	ctx, cancel := context.WithTimeout(ctx, k.timeout)
	defer cancel()
	r, _ := pb.NewMaintenanceClient(k.conns[k.asked[k.at]]).Status(ctx, &pb.StatusRequest{}) // the size is only an addition
	return r.GetDbSizeInUse()
}
