package whole

import (
	"errors"

	"go.etcd.io/etcd/api/v3/authpb"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"veche/internal/daemon/cli"
	"veche/internal/dev/testbed"
	"veche/internal/dev/testenv"
	"veche/internal/service/api"
)

const sawDenial = "a denied request"

// appUser may use only the keys below app/.
var appUser, rootUser = &api.User{Name: "app", Password: "a"}, &api.User{Name: "root", Password: "r"}

// enableUsers adds both users, and makes the test root.
func (s *service) enableUsers() {
	ctx, auth := s.Context(), pb.NewAuthClient(s.machines[0].Conn())
	for _, u := range []*api.User{appUser, rootUser} {
		testenv.Check(s, errors.Join(
			errorOf(auth.UserAdd(ctx, &pb.AuthUserAddRequest{Name: u.Name, Password: u.Password})),
			errorOf(auth.RoleAdd(ctx, &pb.AuthRoleAddRequest{Name: u.Name})),
			errorOf(auth.UserGrantRole(ctx, &pb.AuthUserGrantRoleRequest{User: u.Name, Role: u.Name})),
		))
	}
	right := &authpb.Permission{PermType: authpb.Permission_READWRITE, Key: []byte("app/"), RangeEnd: []byte("app0")}
	testenv.Check(s, errorOf(auth.RoleGrantPermission(ctx, &pb.AuthRoleGrantPermissionRequest{Name: appUser.Name, Perm: right})))
	testenv.Check(s, errorOf(auth.AuthEnable(ctx, &pb.AuthEnableRequest{})))
	s.User = rootUser
}

// dialAsUser returns a connection of appUser, if there are users.
func (s *service) dialAsUser(m *testbed.Member) *grpc.ClientConn {
	if !s.users {
		return m.Conn()
	}
	conn, err := cli.Dial(api.WithUser(s.Context(), appUser), m.ClientAddr())
	testenv.Check(s, err)
	s.Cleanup(func() { conn.Close() })
	return conn
}

// trespass has appUser read and write a key outside its role, which must fail.
func (s *service) trespass(n node) {
	ctx, cancel := s.request()
	defer cancel()
	kv, key := pb.NewKVClient(n.conn), []byte("private")
	for verb, err := range map[string]error{
		"read":  errorOf(kv.Range(ctx, &pb.RangeRequest{Key: key})),
		"write": errorOf(kv.Put(ctx, &pb.PutRequest{Key: key})),
	} {
		if err == nil {
			s.violated("%s has let a user %s a key outside its role", n, verb)
		} else if status.Code(err) == codes.PermissionDenied {
			s.saw(sawDenial)
		}
	}
}

func errorOf[T any](_ T, err error) error { return err }
