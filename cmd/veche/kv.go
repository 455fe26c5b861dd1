package main

import (
	"bufio"
	"context"
	"encoding/json"
	"fmt"
	"strconv"
	"strings"

	"github.com/spf13/cobra"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/mvccpb"

	"veche/internal/daemon/cli"
)

func putCommand() *cobra.Command {
	var k kvCall
	return k.command(&cobra.Command{Use: "put KEY VALUE", Short: "Write a key", Args: namedArgs}, func(ctx context.Context, args []string) error {
		_, err := ask(ctx, &k, pb.KVClient.Put, &pb.PutRequest{Key: []byte(args[0]), Value: []byte(args[1])})
		return err
	})
}

const getLong = `Print the value of a key. With --prefix, print each key that begins with KEY on one line,
and its value on the next. An empty prefix lists all keys. The list shows one revision,
and is read in pages, so it may have any size.

This finds the ten largest values; it reads all values to measure them:

  veche get --prefix '' --sizes | sort -n | tail

With -o json, each key is an object on a line of its own. Keys and values are in base64.`

// getCall holds the flags of veche get.
type getCall struct {
	kvCall
	prefix, keysOnly, sizes, count bool
	limit                          int64
}

func getCommand() *cobra.Command {
	var g getCall
	cmd := g.command(&cobra.Command{Use: "get KEY", Short: "Read the value of a key, or list a prefix", Long: getLong, Args: namedArgs}, g.get)
	fs := cmd.Flags()
	fs.BoolVar(&g.prefix, "prefix", false, "list all keys that begin with KEY")
	fs.BoolVar(&g.keysOnly, "keys-only", false, "print no values")
	fs.BoolVar(&g.sizes, "sizes", false, "print the size of each value in bytes, a tab, and the key")
	fs.BoolVar(&g.count, "count-only", false, "print only the number of keys")
	fs.Int64Var(&g.limit, "limit", 0, "list at most this many keys (default: all)")
	g.outputFlag(cmd)
	cmd.MarkFlagsMutuallyExclusive("keys-only", "sizes", "count-only")
	cmd.MarkFlagsMutuallyExclusive("limit", "count-only")
	return cmd
}

func (g *getCall) get(ctx context.Context, args []string) error {
	if g.limit < 0 {
		return cli.Usagef("--limit is %d; it must be a number of keys, or 0 for all", g.limit)
	}
	q := &pb.RangeRequest{Key: []byte(args[0]), KeysOnly: g.keysOnly, CountOnly: g.count, Limit: g.limit}
	if g.patient = g.prefix; g.prefix {
		q.Key, q.RangeEnd = prefixRange(args[0])
	}
	if g.prefix && !g.count {
		more, err := g.pages(ctx, q, g.print)
		if more && err == nil {
			fmt.Fprintln(g.progress, "there are more keys than --limit")
		}
		return err
	}
	r, err := ask(ctx, &g.kvCall, pb.KVClient.Range, q)
	switch {
	case err != nil:
		return err
	case g.count:
		return g.say(strconv.FormatInt(r.Count, 10), map[string]int64{"count": r.Count, "revision": r.Header.GetRevision()})
	case len(r.Kvs) == 0:
		return cli.Failf("there is no key %q", args[0])
	}
	return g.print(r.Kvs)
}

// keyJSON is a key in the output of veche get.
type keyJSON struct {
	Key            []byte `json:"key"`
	Value          []byte `json:"value,omitempty"`
	Size           *int   `json:"size,omitempty"` // of the value; nil with --keys-only
	CreateRevision int64  `json:"create_revision"`
	ModRevision    int64  `json:"mod_revision"`
	Version        int64  `json:"version"`
	Lease          int64  `json:"lease,omitempty,string"` // too long for a double
}

// print prints some keys. A terminal gets no control characters.
func (g *getCall) print(kvs []*mvccpb.KeyValue) error {
	out, terminal := bufio.NewWriter(g.out), cli.IsTerminal(g.out)
	line := func(b []byte) {
		if terminal {
			b = []byte(cli.Printable(string(b)))
		}
		fmt.Fprintf(out, "%s\n", b)
	}
	for _, kv := range kvs {
		switch {
		case g.output == "json":
			_ = json.NewEncoder(out).Encode(g.toJSON(kv)) // Flush returns the error
		case g.sizes:
			fmt.Fprintf(out, "%d\t%s\n", len(kv.Value), quotedIfOdd(string(kv.Key))) // this reaches the terminal through sort
		case g.keysOnly:
			line(kv.Key)
		case g.prefix:
			line(kv.Key)
			line(kv.Value)
		default:
			line(kv.Value)
		}
	}
	return out.Flush()
}

func (g *getCall) toJSON(kv *mvccpb.KeyValue) keyJSON {
	j := keyJSON{Key: kv.Key, CreateRevision: kv.CreateRevision, ModRevision: kv.ModRevision, Version: kv.Version, Lease: kv.Lease}
	if !g.keysOnly {
		j.Size = new(len(kv.Value))
	}
	if !g.sizes {
		j.Value = kv.Value
	}
	return j
}

// quotedIfOdd returns a key as it is, or in Go's quotes if it is not printable or begins with a quote.
func quotedIfOdd(key string) string {
	if cli.Printable(key) != key || strings.HasPrefix(key, `"`) {
		return strconv.Quote(key)
	}
	return key
}
