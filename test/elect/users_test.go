//go:build system

package elect

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"go.etcd.io/etcd/api/v3/authpb"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"veche/elect"
	"veche/internal/daemon/cli"
	"veche/internal/dev/testbed"
	"veche/internal/service/api"
)

// Goal: the commands and the package work as a user, whose password reaches no job, and a term outlasts
// its token. Method: three servers with authentication; setting the same password again ends all tokens.
func TestElect_AsAUser(t *testing.T) {
	const password = "pass:word 7f3a"
	s := newShell(t, 3, testbed.Options{Flags: []string{"--bcrypt-cost=4"}})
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

	endpoints := "--endpoints=" + s.endpoints
	first := s.start("env", "VECHE_USER=app", "VECHE_PASSWORD="+password, s.veche, "elect", "job", endpoints, short, "--once", "--", "sh", "-c", "env; echo runs; read go; sleep 5; read end")
	first.Out.Await("runs")
	must(auth.UserChangePassword(ctx, &pb.AuthUserChangePasswordRequest{Name: "app", Password: password}))
	first.Say("go") // the job now outlasts the TTL

	s.Until("the status is healthy", func() bool { return s.start(s.veche, "status", endpoints, "--user=app:"+password).Exit() == 0 })
	for _, args := range [][]string{{"put", "job/a", "1"}, {"elections", "job"}, {"member", "list"}} {
		s.run(append(args, endpoints, "--user=app:"+password)...)
	}
	first.Say("end") // only now, since veche elections fails without a master
	backup := filepath.Join(s.dir, "backup")
	s.run("backup", backup, endpoints, "--user=root", "--password", password)
	if strings.Contains(string(must(os.ReadFile(backup))), password) {
		t.Error("the backup has the password")
	}
	for _, at := range testbed.ClientAddrs(s.Members...) { // two of them forward the change
		s.run("member", "update", "n1", "--priority=1", "--endpoints="+at, "--user=root:"+password)
	}
	s.start(s.veche, "transfer", endpoints, "--user=app:"+password).Log.Await("permission denied")
	s.start(s.veche, "get", "job/a", endpoints).Log.Await("--user")
	s.elect("job", "--user=app", "--", "true").Log.Await("VECHE_PASSWORD")
	for cause, args := range map[string][]string{"permission denied": {"other", "--user=app:" + password}, "invalid user ID or password": {"job", "--user=app:wrong"}} {
		p := s.elect(append(args, "--", "true")...)
		p.MustExit(69)
		p.Log.Await("the service refuses", cause)
	}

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
	if err := steward.Once(ctx, "job", nil); err == nil || !strings.Contains(err.Error(), `"job.done": the service refuses`) {
		t.Errorf("a record that the user may not read: %v", err)
	}
	first.MustExit(0)
	if shown := first.Out.String() + first.Log.String(); strings.Contains(shown, password) || strings.Contains(shown, "VECHE_USER") {
		t.Errorf("the job or the log has the user's variables:\n%s", shown)
	}
}
