package server_test

import (
	"bytes"
	"io"
	"strings"
	"testing"

	clientv3 "go.etcd.io/etcd/client/v3"

	"veche/internal/dev/testbed"
	"veche/internal/dev/testenv"
	"veche/server"
)

// Goal: etcd's client saves an intact backup from any member, with all that others have
// acknowledged. Method: three members, a value larger than a piece, and a backup from
// each after a write to the next.
func TestBackup_EtcdsClientSavesIt(t *testing.T) {
	testbed.Virtual(t, 3, func(c *testbed.Cluster) {
		ctx := soon(c)
		var clients []*clientv3.Client
		for _, m := range c.Members {
			clients = append(clients, dial(c, m))
		}
		if _, err := clients[0].Put(ctx, "large", strings.Repeat("x", 1<<20)); err != nil {
			c.Fatal(err)
		}
		for i, cli := range clients {
			put, err := clients[(i+1)%3].Put(ctx, "key"+c.Members[i].Name, "1")
			testenv.Check(c, err)
			stream, err := cli.Snapshot(ctx)
			testenv.Check(c, err)
			b, err := io.ReadAll(stream)
			if err != nil || stream.Close() != nil {
				c.Fatal(err)
			}
			k, err := server.OpenBackup(bytes.NewReader(b))
			testenv.Check(c, err)
			holds, err := k.Load()
			testenv.Check(c, err)
			if len(b)%512 != 32 || holds.Revision != put.Header.Revision || holds.Keys != i+2 || k.From.Name != c.Members[i].Name || len(k.Members) != 3 || len(k.Cluster) != 32 {
				c.Errorf("%d bytes with revision %d and %d keys; the head is %+v", len(b), holds.Revision, holds.Keys, k.BackupHead)
			}
		}
	})
}
