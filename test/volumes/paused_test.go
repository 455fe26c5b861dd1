//go:build faults && linux

package volumes

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"veche/internal/dev/testbed"
)

// answers waits until a route of a member answers with a status code.
func (w *world) answers(m *testbed.Member, route string, code int) {
	w.Helper()
	w.must(route, func(ctx context.Context) error {
		req, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+m.HTTPAddr()+route, nil)
		w.check(err)
		res, err := http.DefaultClient.Do(req)
		if err != nil {
			return err
		}
		defer res.Body.Close()
		if res.StatusCode != code {
			return fmt.Errorf("%s answers %s", m.Name, res.Status)
		}
		return nil
	})
}

// prints repeats a command until it succeeds and its output has a text.
func (w *world) prints(text string, args ...string) {
	w.Helper()
	w.must(args[0], func(context.Context) error {
		if out, ok := w.veche(args...); !ok || !strings.Contains(out, text) {
			return fmt.Errorf("%.500s", out)
		}
		return nil
	})
}

// Goal: with users and a paused member, an operator can take a backup and replace that member by a larger server.
// Method: enable users after the pause, so that the paused member, which is asked first, knows none.
func TestPaused_ReplacedWithUsers(t *testing.T) {
	w := newWorld(t, testbed.Options{}, disk{"tmpfs", 400}, disk{"tmpfs", 400}, disk{"tmpfs", 160})
	w.Found(w.Members...)
	w.putAll(720, 100_000)
	w.statusSays("n3 lacks room")
	w.answers(w.n3, "/readyz", http.StatusServiceUnavailable)
	w.answers(w.n3, "/livez", http.StatusOK)
	w.answers(w.n1, "/readyz", http.StatusOK)

	users := pb.NewAuthClient(w.conns[w.n1])
	_, added := users.UserAdd(t.Context(), &pb.AuthUserAddRequest{Name: "root", Password: "secret"})
	_, granted := users.UserGrantRole(t.Context(), &pb.AuthUserGrantRoleRequest{User: "root", Role: "root"})
	_, enabled := users.AuthEnable(t.Context(), &pb.AuthEnableRequest{})
	w.check(errors.Join(added, granted, enabled))
	if out, ok := w.veche("get", string(keyOf(0))); ok {
		t.Fatalf("a read without a user gets %.40s", out)
	}
	t.Setenv("VECHE_USER", "root:secret")
	w.mustRun("put", "after", "the pause")
	backup := filepath.Join(t.TempDir(), "backup")
	w.mustRun("backup", backup)
	if out, ok := w.veche("backup", "--check", backup); !ok || !strings.Contains(out, "721 keys") {
		t.Errorf("the backup is not of the present store: %s", out)
	}

	n4 := w.addVolume(disk{"tmpfs", 400})
	n4.Serve("--join=" + testbed.Endpoints(w.n1, w.n2, w.n3))
	w.prints("n4", "member", "list")
	w.ChangeVoters(n4.Program, "member", "replace", "n3", n4.PeerAddr(), "--endpoints", testbed.Endpoints(n4, w.n3, w.n2, w.n1))
	w.asked = w.Others(w.n3)
	w.statusSays()
	w.n2.Kill() // n4 is now needed
	w.prints("", "put", "after", "the replacement")
	w.prints(string(valueOf(0, 100_000)), "get", string(keyOf(0)))
}

// Goal: a needed follower on a full volume waits for room and loses nothing, and veche status says why no write succeeds.
// Method: it misses more puts than its reserve can hold. Then its volume is filled, and the other follower fails.
func TestPaused_NeededOnAFullVolume(t *testing.T) {
	const count, size = 400, 100_000
	for name, serve := range map[string][]string{"in memory": nil, "on disk": {"--values-in-memory=1"}} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t, testbed.Options{Flags: serve}, disk{"tmpfs", 2000}, disk{"tmpfs", 2000}, disk{"tmpfs", 160})
			w.Found(w.Members...)
			w.statusSays()
			w.prints("n1", "transfer", "--to", "n1")
			w.n3.Pause()
			w.putAll(count, size)
			w.check(w.fillVolume(w.n3))
			w.n2.Kill()
			w.n3.Resume()
			w.statusSays("of 0 bytes used, set by n3; no space for puts: remove other files", "the disk of a member that is down does not count")
			ctx, cancel := context.WithTimeout(t.Context(), 3*time.Second)
			defer cancel()
			if _, err := w.kv(w.n1).DeleteRange(ctx, &pb.DeleteRangeRequest{Key: keyOf(count)}); err == nil {
				t.Fatal("n3 has caught up on a full volume")
			}
			w.statusSays("of 0 bytes used, set by n3", "only 1 of 3 voters work, so nothing can be committed")

			w.check(os.Remove(w.otherFile(w.n3)))
			w.prints("", "put", "after", "the pause")
			w.must("read on n3", func(ctx context.Context) error {
				r, err := w.kv(w.n3).Range(ctx, &pb.RangeRequest{Key: []byte("0"), RangeEnd: []byte("2"), CountOnly: true})
				if err == nil && r.Count != count {
					t.Fatalf("n3 has %d keys", r.Count)
				}
				return err
			})
		})
	}
}
