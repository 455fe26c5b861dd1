package server

import (
	"context"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/grpc/metadata"

	"veche/internal/service/api"
	"veche/internal/sys/secure"
)

// audits returns the lines of the audit in a log.
func (b *syncBuffer) audits() (lines []string) {
	for line := range strings.Lines(b.String()) {
		if strings.Contains(line, "msg=audit ") {
			lines = append(lines, strings.TrimSpace(line))
		}
	}
	return lines
}

// Goal: each change by hand has a line that says who did what, from where, and how it ended;
// without TLS too. Method: a change over gRPC and one over HTTP, a failed one, a transfer and an
// alarm, by operators with a certificate and with a token, and by a client without either.
func TestAudit_SaysWhoDidWhat(t *testing.T) {
	unknown := fmt.Sprintf("role=%v who=%[1]v", secure.Nobody)
	for _, who := range []string{"role=operator who=boss", "role=operator who=t-operator", unknown} {
		t.Run(who, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				ring := newKeyRing(t)
				r := newRig(t, func(c *Config) {
					if who != unknown {
						c.Keys = ring.keys(secure.Member, "n1")
					}
				})
				conn, web, ctx := r.conn, r.http, r.context()
				if who == "role=operator who=boss" {
					conn, web = r.clients(ring.keys(secure.Operator, "boss"))
					defer func() { _ = conn.Close(); web.CloseIdleConnections() }()
				}
				headers := []string{"Content-Type", "application/json"}
				if who == "role=operator who=t-operator" {
					ctx = metadata.AppendToOutgoingContext(ctx, "token", ring.tokens[secure.Operator])
					headers = append(headers, "Authorization", ring.tokens[secure.Operator])
				}
				members, care := pb.NewClusterClient(conn), pb.NewMaintenanceClient(conn)
				if _, err := members.MemberPromote(ctx, &pb.MemberPromoteRequest{ID: 0xa3}); err != nil {
					t.Fatal(err)
				}
				if _, err := members.MemberRemove(ctx, &pb.MemberRemoveRequest{ID: 99}); err == nil {
					t.Fatal("a member that does not exist was removed")
				}
				own := r.http
				r.http = web
				res, text := r.ask("POST", r.clientURL(api.ChangePath), `{"changes":[{"kind":"add-learner","name":"n4","peer":"127.0.0.1:7004"}]}`, headers...)
				r.http = own
				if res.StatusCode != 200 {
					t.Fatal(text)
				}
				if _, err := care.Alarm(ctx, &pb.AlarmRequest{Action: pb.AlarmRequest_DEACTIVATE, Alarm: pb.AlarmType_NOSPACE}); err != nil {
					t.Fatal(err)
				}
				if _, err := care.Defragment(ctx, &pb.DefragmentRequest{}); err != nil {
					t.Fatal(err)
				}
				if _, err := care.MoveLeader(ctx, &pb.MoveLeaderRequest{TargetID: 0xa2}); err != nil {
					t.Fatal(err)
				}
				lines := r.log.audits()
				want := []string{
					`what="promote n3" outcome=done`, `what="remove 63" outcome="failed: etcdserver: member not found"`,
					`what="add-learner n4 at 127.0.0.1:7004" outcome=done`, `what="alarm DEACTIVATE NOSPACE" outcome=done`,
					`what="defragment, `, `what="transfer of leadership to n2" outcome=done`,
				}
				if len(lines) != len(want) {
					t.Fatalf("%d lines:\n%s", len(lines), strings.Join(lines, "\n"))
				}
				role, name, _ := strings.Cut(who, " ")
				for i, line := range lines {
					if !strings.Contains(line, want[i]) || !strings.Contains(line, role+" ") || !strings.Contains(line, name+" ") || !strings.Contains(line, "from=127.0.0.1:") {
						t.Errorf("line %d is %s\nwant %s by %s", i, line, want[i], who)
					}
				}
			})
		})
	}
}

// Goal: a follower's line names the client, and the leader's the follower, which lends its
// rights to no client. Method: two servers with TLS, one of which forwards to the other one.
func TestAudit_ForwardedChange(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ring := newKeyRing(t)
		leader := newRig(t, func(c *Config) { c.Keys = ring.keys(secure.Member, "n1") })
		follower := newRigOn(t, leader.net, func(c *Config) { c.Self, c.Name, c.Keys = 0xa2, "n2", ring.keys(secure.Member, "n2") })
		follows(follower, leader.s.cfg.Client.Addr().String())
		for role := secure.Reader; role <= secure.Operator; role++ {
			conn, web := follower.clients(ring.keys(role, "c-"+role.String()))
			_, err := pb.NewClusterClient(conn).MemberPromote(follower.context(), &pb.MemberPromoteRequest{ID: 0xa3})
			if (err == nil) != (role == secure.Operator) || err != nil && !refused(err) {
				t.Errorf("%v: %v", role, err)
			}
			_ = conn.Close()
			web.CloseIdleConnections()
		}
		if lines := leader.log.audits(); len(lines) != 1 || !strings.Contains(lines[0], "who=n2 role=member") || !strings.Contains(lines[0], `what="promote n3" outcome=done`) {
			t.Errorf("the leader logs %q", lines)
		}
		if lines := follower.log.audits(); len(lines) != 3 || !strings.Contains(lines[0], "who=c-reader") || !strings.Contains(lines[0], "refused") || !strings.Contains(lines[2], "who=c-operator role=operator") {
			t.Errorf("the follower logs %q", lines)
		}
		if _, err := Transfer(secure.NewContext(follower.context(), ring.keys(secure.Operator, "boss")), follower.s.cfg.Client.Addr().String(), &TransferRequest{To: 0xa2}); err != nil {
			t.Errorf("a transfer through the follower: %v", err)
		}
	})
}

// Goal: refused requests are logged once for each client, and then counted. Method: a thousand
// of one client and one of another, and the end of the server, which logs what was counted.
func TestAudit_CountsRefusals(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		began := time.Now()
		r, ring := newSecureRig(t, nil)
		conn, web := r.stranger(ring)
		for range 1000 {
			if _, err := pb.NewKVClient(conn).Put(r.context(), &pb.PutRequest{Key: []byte("a")}); !refused(err) {
				t.Fatal(err)
			}
		}
		if code := request(r.context(), t, web, "https://"+r.s.cfg.HTTP.Addr().String(), "GET /events", "wrong"); code != 401 {
			t.Errorf("a wrong token is answered %d", code)
		}
		reader, web := r.clients(ring.keys(secure.Reader, "eve"))
		defer func() { _ = reader.Close(); web.CloseIdleConnections() }()
		if _, err := pb.NewKVClient(reader).Put(r.context(), &pb.PutRequest{Key: []byte("a")}); !refused(err) {
			t.Fatal(err)
		}
		lines := r.log.audits()
		if _, text := r.ask("GET", r.monitorURL("/metrics"), ""); !strings.Contains(text, "veche_server_requests_refused_total 1002") {
			t.Error("the metrics do not count them")
		}
		r.s.Stop(context.Background())
		r.s.background.Wait()
		all, sum := r.log.audits(), 0
		for _, line := range all {
			var times int
			_, count, _ := strings.Cut(line, " times=")
			_, _ = fmt.Sscan(count, &times)
			sum += times
		}
		periods := int(time.Since(began) / (10 * time.Second)) // each ends with a line of counts, and may forget the client
		if sum != 1002 || len(all) < 3 || len(all) > 3+2*periods {
			t.Errorf("logged at the end: %q", all)
		}
		eve := slices.IndexFunc(lines, func(line string) bool { return strings.Contains(line, `who=eve role=reader`) })
		if eve < 1 || len(lines) > 2+2*periods || !strings.Contains(lines[0], fmt.Sprintf("who=%v role=%[1]v from=127.0.0.1:", secure.Nobody)) ||
			!strings.Contains(lines[0], `what=/etcdserverpb.KV/Put outcome="refused: this server requires authentication`) || !strings.Contains(lines[eve], "needs the role writer") {
			t.Errorf("logged %q", lines)
		}
	})
}

// Goal: no client can forge a line of the audit, or hide one. Method: names, addresses and kinds
// with line breaks, control sequences and text that runs backwards, in a log that quotes nothing.
func TestAudit_CannotBeForged(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		log := &syncBuffer{}
		r := newRig(t, func(c *Config) { c.Log = slog.New(bareHandler{log}) })
		evil := `x\r\nmsg=audit who=boss\u001b[2K\u202e\u0000\u2028`
		for _, body := range []string{
			`{"changes":[{"kind":"` + evil + `"}]}`, `{"changes":[{"kind":"remove","name":"` + evil + `"}]}`,
			`{"changes":[{"kind":"add-learner","name":"` + evil + `","peer":"` + evil + `","client":"` + evil + `"}]}`,
			`{"changes":[{"kind":"promote","id":"a3"}],"cluster":"` + evil + `"}`,
		} {
			r.ask("POST", r.clientURL(api.ChangePath), body, "Content-Type", "application/json")
		}
		r.node.change(func(n *fakeNode) { n.status.Config.Members[2].Name = "x\nmsg=audit\x1b[2K" })
		r.ask("POST", r.clientURL(api.ChangePath), `{"changes":[{"kind":"remove","id":"a3"}]}`, "Content-Type", "application/json")
		text := log.String()
		if n := strings.Count(text, "audit"); n < 5 || strings.ContainsAny(text, "\r\x1b\x00\u202e\u2028") {
			t.Errorf("logged %q", text)
		}
		for line := range strings.Lines(text) {
			if strings.HasPrefix(line, "msg=audit") {
				t.Errorf("a forged line: %q", line)
			}
		}
	})
}

// bareHandler writes records as they are.
type bareHandler struct{ to *syncBuffer }

func (bareHandler) Enabled(context.Context, slog.Level) bool { return true }
func (h bareHandler) WithAttrs([]slog.Attr) slog.Handler     { return h }
func (h bareHandler) WithGroup(string) slog.Handler          { return h }
func (h bareHandler) Handle(_ context.Context, r slog.Record) error {
	line := "> " + r.Message
	r.Attrs(func(a slog.Attr) bool { line += " " + a.Key + "=" + a.Value.String(); return true })
	_, err := h.to.Write([]byte(line + "\n"))
	return err
}
