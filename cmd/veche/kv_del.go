package main

import (
	"context"
	"errors"
	"fmt"

	"github.com/spf13/cobra"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/mvccpb"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"veche/internal/daemon/cli"
)

const delLong = `Delete a key, or all keys with a prefix, and print how many there were. A full store
takes deletes too. Deleted values stay in the history, so their space is free only after
veche compact, or with --compact.

The keys are deleted at one revision, unless the server lacks the memory for that. Then
they are deleted in parts. If the history must be compacted between two parts, --compact
does that; without it, the command stops with exit code 1, and can be run again.`

// delCall holds the flags of veche del, and its result so far.
type delCall struct {
	kvCall
	prefix, all, compacts bool

	deleted, revision int64
}

func delCommand() *cobra.Command {
	d := delCall{kvCall: kvCall{patient: true}}
	cmd := d.command(&cobra.Command{Use: "del [KEY]", Short: "Delete a key, or all keys with a prefix", Long: delLong, Args: namedArgs}, d.del)
	cmd.Flags().BoolVar(&d.prefix, "prefix", false, "delete all keys that begin with KEY, which must not be empty")
	cmd.Flags().BoolVar(&d.all, "all", false, "instead of KEY: delete every key of the cluster")
	cmd.Flags().BoolVar(&d.compacts, "compact", false, "also discard the history of all keys, as veche compact does")
	d.outputFlag(cmd)
	return cmd
}

func (d *delCall) del(ctx context.Context, args []string) error {
	var key, end []byte
	switch {
	case d.all && (len(args) > 0 || d.prefix):
		return cli.Usagef("--all deletes every key, so it excludes KEY and --prefix; nothing was deleted")
	case d.all:
		key, end = prefixRange("")
	case len(args) == 0 || args[0] == "":
		return cli.Usagef("name a key or a prefix that is not empty; nothing was deleted. Only veche del --all deletes every key")
	case d.prefix:
		key, end = prefixRange(args[0])
	default:
		key = []byte(args[0])
	}
	err := d.delete(ctx, key, end)
	if tooLarge(err) && end != nil {
		fmt.Fprintf(d.progress, "deleting in parts, because of this answer from %v\n", err)
		err = d.deleteInParts(ctx, key, end)
	}
	text, result := "deleted "+keysText(d.deleted), map[string]int64{"deleted": d.deleted, "revision": d.revision}
	if err == nil && d.compacts {
		_, err = d.compactAt(ctx, d.revision)
		text, result["compact_revision"] = fmt.Sprintf("%s, and compacted the history up to revision %d", text, d.revision), d.revision
	}
	switch {
	case err == nil:
		return d.say(text, result)
	case d.deleted > 0:
		return cli.Failf("stopped after deleting %s: %v", keysText(d.deleted), err)
	}
	return err
}

// delete deletes a range at one revision.
func (d *delCall) delete(ctx context.Context, key, end []byte) error {
	missed := d.missed
	r, err := ask(ctx, &d.kvCall, pb.KVClient.DeleteRange, &pb.DeleteRangeRequest{Key: key, RangeEnd: end})
	if d.missed > missed {
		fmt.Fprintln(d.progress, "note: an attempt had no answer, and may have deleted keys that are not counted")
	}
	if err == nil {
		d.deleted, d.revision = d.deleted+r.Deleted, r.Header.GetRevision()
	}
	return err
}

// tooLarge reports whether a server has refused a delete that it might take in parts.
func tooLarge(err error) bool {
	failed, ok := errors.AsType[*askError](err)
	code := status.Code(err)
	return ok && !othersMayAnswer(failed.last) && (code == codes.FailedPrecondition || code == codes.ResourceExhausted)
}

// deleteInParts deletes a range from its beginning. Deleted keys take memory until a compaction, and a
// server takes small deletes without a check. So a part that had to shrink is followed by a compaction.
func (d *delCall) deleteInParts(ctx context.Context, key, end []byte) error {
	for size := int64(deletePartKeys); ; {
		upTo := end
		more, err := d.pages(ctx, &pb.RangeRequest{Key: key, RangeEnd: end, KeysOnly: true, Limit: size}, func(kvs []*mvccpb.KeyValue) error {
			upTo = keyAfter(kvs[len(kvs)-1].Key)
			return nil
		})
		if err != nil {
			return err
		}
		switch err := d.delete(ctx, key, upTo); {
		case tooLarge(err) && size > 1:
			size = (size + 3) / 4
			continue
		case err != nil || !more:
			return err
		case size == deletePartKeys:
		case !d.compacts:
			return errors.New("the server has no memory for more until the history is compacted; run this command again with --compact")
		default:
			if _, err := d.compactAt(ctx, d.revision); err != nil {
				return err
			}
		}
		key, size = upTo, deletePartKeys
	}
}

func keysText(n int64) string {
	if n == 1 {
		return "1 key"
	}
	return fmt.Sprintf("%d keys", n)
}
