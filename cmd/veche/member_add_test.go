package main

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"veche/internal/daemon/cli"
	"veche/internal/daemon/cli/view"
)

// awaitingNewcomer starts a command, and returns when that waits for a new server. The channel gets its exit code and output.
func (w *town) awaitingNewcomer(ctx context.Context, args ...string) <-chan string {
	var out syncedBuffer
	said := make(chan string, 1)
	go func() {
		code := run(ctx, append(args, "--endpoints", w.Nodes[0].Client), &out, &out)
		said <- fmt.Sprint(code, " ", out.String())
	}()
	w.until("the command waits", func([]view.Member) bool { return strings.Contains(out.String(), "waits for its server") })
	return said
}

// Goal: add and replace finish if the newcomer is promoted while they wait, as one that was started with --join
// promotes itself. Method: promote it by force.
func TestMember_NewcomerPromotedMeanwhile(t *testing.T) {
	for _, c := range []struct {
		command []string
		want    string
		members int
	}{{[]string{"member", "add"}, "votes now", 4}, {[]string{"member", "replace", "n3"}, "has taken the place of n3", 3}} {
		t.Run(c.command[1], func(t *testing.T) {
			w := newTown(t, 3, 4)
			w.must(0, "transfer", "--to", "n1")
			said := w.awaitingNewcomer(w.ctx, append(c.command, w.Nodes[3].Front, "--name", "n4")...)
			w.must(0, "member", "promote", "n4", "--force")
			if text := <-said; !strings.HasPrefix(text, "0 ") || !strings.Contains(text, c.want) {
				t.Fatal(text)
			}
			w.until("the members are right", func(v []view.Member) bool { return len(v[0].Members) == c.members })
		})
	}
}

// Goal: an interrupted addition reports the present state of the newcomer if users are enabled.
func TestMember_InterruptedAddKeepsItsUser(t *testing.T) {
	w := newTown(t, 1, 2)
	conn, err := cli.Dial(w.ctx, w.Nodes[0].Client)
	noError(t, err)
	defer conn.Close()
	users := pb.NewAuthClient(conn)
	_, added := users.UserAdd(w.ctx, &pb.AuthUserAddRequest{Name: "root", Password: "secret"})
	_, granted := users.UserGrantRole(w.ctx, &pb.AuthUserGrantRoleRequest{User: "root", Role: "root"})
	_, enabled := users.AuthEnable(w.ctx, &pb.AuthEnableRequest{})
	noError(t, errors.Join(added, granted, enabled))
	ctx, interrupt := context.WithCancel(w.ctx)
	said := w.awaitingNewcomer(ctx, "member", "add", w.Nodes[1].Front, "--user=root:secret")
	interrupt()
	if text := <-said; !strings.Contains(text, "is a learner: it receives the data") {
		t.Fatal(text)
	}
}
