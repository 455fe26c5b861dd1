//go:build system

package elect

import (
	"context"
	"errors"
	"strings"
	"testing"

	"go.etcd.io/etcd/api/v3/authpb"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"veche/elect"
	"veche/internal/daemon/cli"
	"veche/internal/dev/testbed"
	"veche/internal/service/api"
)

// Goal: a command and the package work as a user, whose password reaches no job. Each names a key that the user lacks.
// cmd/veche has the other commands and the end of a token, in virtual time.
func TestElect_PasswordReachesNoCommand(t *testing.T) {
	const password = "pass:word 7f3a"
	s := newShell(t, 1, testbed.Options{Flags: []string{"--bcrypt-cost=4"}})
	ctx := t.Context()
	conn := must(cli.Dial(api.WithUser(ctx, &api.User{Name: "root", Password: password}), s.Members[0].ClientAddr()))
	defer conn.Close()
	auth := pb.NewAuthClient(conn)
	for _, name := range []string{"root", "app"} {
		must(auth.UserAdd(ctx, &pb.AuthUserAddRequest{Name: name, Password: password}))
		must(auth.RoleAdd(ctx, &pb.AuthRoleAddRequest{Name: name}))
		must(auth.UserGrantRole(ctx, &pb.AuthUserGrantRoleRequest{User: name, Role: name}))
	}
	perm := &authpb.Permission{PermType: authpb.Permission_READWRITE, Key: []byte("job/"), RangeEnd: []byte("job0")}
	must(auth.RoleGrantPermission(ctx, &pb.AuthRoleGrantPermissionRequest{Name: "app", Perm: perm}))
	must(auth.AuthEnable(ctx, &pb.AuthEnableRequest{}))

	first := s.start("env", "VECHE_USER=app", "VECHE_PASSWORD="+password, s.veche,
		"elect", "job", "--endpoints", s.endpoints, "--ttl=10m", "--once", "--", "sh", "-c", "env; echo runs")
	first.Out.Await("runs")
	first.MustExit(0)
	refused := s.elect("job", "--user=app:wrong", "--", "true")
	refused.MustExit(69)
	refused.Log.Await("veche: the cluster refuses", "invalid user ID or password")
	for cause, flag := range map[string]string{"job.claimed": "--once-per=1h", "permission denied": "--spread"} { // their keys are not below job/
		p := s.elect("job", flag, "--user=app:"+password, "--", "sleep", "600")
		p.MustExit(69)
		p.Log.Await("veche: ", cause)
	}

	steward := must(elect.Start(elect.Config{Program: s.veche, Endpoints: testbed.ClientAddrs(s.Members...), User: "app", Password: password, TTL: hang}))
	defer steward.Close(ctx)
	done := errors.New("it has led")
	if err := steward.Lead(ctx, "job", func(context.Context, elect.Term) error { return done }); !errors.Is(err, done) {
		t.Errorf("the package: %v", err)
	}
	if err := steward.Once(ctx, "job", nil); err == nil || !strings.Contains(err.Error(),
		`"job.done": the cluster refuses`) {
		t.Errorf("a record that the user may not read: %v", err)
	}
	if shown := first.Out.String() + first.Log.String(); strings.Contains(shown, password) || strings.Contains(shown, "VECHE_USER") {
		t.Errorf("the job or the log has the user's variables:\n%s", shown)
	}
}
