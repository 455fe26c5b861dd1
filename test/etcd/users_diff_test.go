package etcd

import (
	"bytes"
	"context"
	"flag"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"go.etcd.io/etcd/api/v3/authpb"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/server/v3/etcdserver/api/v3election/v3electionpb"
	"go.etcd.io/etcd/server/v3/etcdserver/api/v3lock/v3lockpb"
	"google.golang.org/grpc"
	"google.golang.org/grpc/metadata"
	"google.golang.org/protobuf/encoding/prototext"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/reflect/protoregistry"
)

// usersDiffCount is the number of requests unless -diff is given.
const usersDiffCount = 2000

var (
	diffUsers     = []string{"root", "ann", "bob", "eve"}
	diffRoles     = []string{"root", "red", "green", "blue"}
	diffPasswords = []string{"one", "two"}
)

// Goal: Veche answers every request about users and roles as etcd does, and allows and refuses what
// etcd does. Method: send both the same random requests of all kinds, as random users, with tokens
// that have ended and without any, while rights change and authentication is switched on and off.
func TestRandomRequestsOfUsers_AreAnsweredAsByEtcd(t *testing.T) {
	t.Parallel()
	d := &usersDiff{t: t, seed: seedOf(t), outcomes: map[string]int{}}
	d.g = &requests{Rand: rand.New(rand.NewPCG(d.seed, 3)), rev: 1}
	var cancel context.CancelFunc
	d.ctx, cancel = context.WithTimeout(context.Background(), time.Hour)
	defer cancel()
	for i, kind := range []string{"veche", "etcd"} {
		c := start(t, kind, "--bcrypt-cost", "4", "--auth-token-ttl", "100000")
		conn := c.dial(c.n1)
		d.sides[i] = &userSide{
			conn: conn, tokens: map[string]string{"forger": "abc.1"},
			diffSide: diffSide{kv: pb.NewKVClient(conn), lease: pb.NewLeaseClient(conn), maintenance: pb.NewMaintenanceClient(conn)},
		}
	}
	count := usersDiffCount
	flag.Visit(func(f *flag.Flag) {
		if f.Name == "diff" {
			count = *diffCount
		}
	})
	for d.enable(); d.sent < count; {
		switch n := d.g.IntN(1000); {
		case n < 20:
			d.enable()
		case n < 70:
			d.both("", &pb.AuthenticateRequest{Name: d.g.user(), Password: d.g.password()})
		case n < 300:
			d.as("root", d.g.aboutUsers())
		case n < 370:
			d.as(d.g.sender(), d.g.aboutUsers())
		case n < 450:
			d.as("root", d.g.forUser())
		default:
			d.as(d.g.sender(), d.g.forUser())
		}
	}
	t.Logf("seed %d: %d requests: %v", d.seed, d.sent, d.outcomes)
	for _, outcome := range []string{"allowed to a user", "permission denied", "invalid auth token", "user name is empty"} {
		if d.outcomes[outcome] == 0 && count >= usersDiffCount {
			t.Errorf("no request had the outcome %q", outcome)
		}
	}
}

// A usersDiff compares two clusters.
type usersDiff struct {
	t                 *testing.T
	ctx               context.Context
	seed              uint64
	g                 *requests
	sides             [2]*userSide
	enabled           bool
	sent, differences int
	outcomes          map[string]int
}

// both sends a request to both clusters with the last token of a user, and returns the answer.
func (d *usersDiff) both(user string, q proto.Message) string {
	first := make(chan string, 1)
	go func() { first <- d.sides[0].sendAs(d.ctx, user, q, d.g) }()
	want := d.sides[1].sendAs(d.ctx, user, q, d.g)
	got := <-first
	d.g.answered(q, d.sides[0].rev)
	if d.sent++; got != want {
		d.t.Errorf("seed %d, request %d of %q: %T %v\nveche: %s\netcd:  %s", d.seed, d.sent, user, q, q, got, want)
		if d.differences++; d.differences == 10 {
			d.t.FailNow()
		}
	}
	_, text, failed := strings.Cut(want, "etcdserver: ")
	switch q.(type) {
	case *pb.AuthEnableRequest:
		d.enabled = d.enabled || !failed
	case *pb.AuthDisableRequest:
		d.enabled = d.enabled && failed
	}
	if failed {
		d.outcomes[strings.TrimSuffix(text, `"`)]++
	} else if d.enabled && user != "root" && user != "" {
		d.outcomes["allowed to a user"]++
	}
	return want
}

// as is both, but mostly logs in again if the token has ended.
func (d *usersDiff) as(user string, q proto.Message) {
	answer := d.both(user, q)
	if (strings.Contains(answer, "invalid auth token") || strings.Contains(answer, "name is empty")) && !d.g.oneIn(4) {
		for _, password := range diffPasswords {
			d.both("", &pb.AuthenticateRequest{Name: user, Password: password})
		}
	}
}

// enable enables authentication, and adds the users and roles that are missing.
func (d *usersDiff) enable() {
	for i, name := range diffUsers {
		d.as("root", &pb.AuthUserAddRequest{Name: name, Password: diffPasswords[0]})
		d.as("root", &pb.AuthRoleAddRequest{Name: diffRoles[i]})
		d.as("root", &pb.AuthUserGrantRoleRequest{User: name, Role: diffRoles[i]})
	}
	d.as("root", &pb.AuthEnableRequest{})
}

// A userSide is one of the two clusters, with the last token of each user.
type userSide struct {
	diffSide
	conn   *grpc.ClientConn
	tokens map[string]string
}

func (s *userSide) sendAs(ctx context.Context, user string, q proto.Message, g *requests) string {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	if token := s.tokens[user]; token != "" {
		ctx = metadata.AppendToOutgoingContext(ctx, "token", token)
	}
	method := methodOf(q)
	if name := method.Parent().Name(); name == "KV" || name == "Lease" || method.Name() == "HashKV" {
		return s.send(ctx, q, g)
	}
	kind, _ := protoregistry.GlobalTypes.FindMessageByName(method.Output().FullName())
	m := kind.New().Interface()
	stream, err := s.conn.NewStream(ctx, &grpc.StreamDesc{ClientStreams: method.IsStreamingClient(), ServerStreams: method.IsStreamingServer()},
		"/"+string(method.Parent().FullName())+"/"+string(method.Name()))
	if err == nil {
		_ = stream.SendMsg(proto.Clone(q)) // RecvMsg has the error
		err = stream.RecvMsg(m)
	}
	if err != nil {
		return "error " + err.Error()
	}
	switch m := m.(type) {
	case *pb.AuthenticateResponse:
		s.tokens[q.(*pb.AuthenticateRequest).Name], m.Token = m.Token, ""
	case *pb.StatusResponse, *pb.MemberListResponse, *pb.HashResponse, *pb.SnapshotResponse:
		return "answers"
	}
	clearIDs(m.ProtoReflect())
	return strings.Join(strings.Fields(prototext.Format(m)), " ")
}

// methodOf returns the first method that takes a request.
func methodOf(q proto.Message) protoreflect.MethodDescriptor {
	in := q.ProtoReflect().Descriptor()
	for i := range in.ParentFile().Services().Len() {
		for s, k := in.ParentFile().Services().Get(i), 0; k < s.Methods().Len(); k++ {
			if s.Methods().Get(k).Input() == in {
				return s.Methods().Get(k)
			}
		}
	}
	panic("no method takes " + in.FullName())
}

func (g *requests) oneOf(names []string) string {
	if g.oneIn(30) {
		return []string{"", "other"}[g.IntN(2)]
	}
	return names[g.IntN(len(names))]
}

func (g *requests) user() string     { return g.oneOf(diffUsers) }
func (g *requests) role() string     { return g.oneOf(diffRoles) }
func (g *requests) password() string { return g.oneOf(diffPasswords) }

func (g *requests) sender() string {
	if g.oneIn(40) {
		return "forger"
	}
	return g.oneOf(diffUsers[1:])
}

// permission returns a permission, which may be invalid. Different ranges have different keys, since
// etcd's order of those with the same key is not stable in a long list.
func (g *requests) permission() *authpb.Permission {
	ranges := [][2]string{
		{"\x00", "\x00"}, {"a", "c"}, {"aa", "b"}, {"b", "e"}, {"b\x00", "\x00"}, {"c", ""}, {"d", "\xff"}, {"\xff", ""},
		{"e", "a"}, {"", "b"}, {"\x00", "\x00"},
	}
	r := ranges[g.IntN(len(ranges))]
	access := authpb.Permission_Type(min(g.IntN(4), 2))
	if g.oneIn(40) {
		access = 7
	}
	return &authpb.Permission{PermType: access, Key: []byte(r[0]), RangeEnd: []byte(r[1])}
}

// aboutUsers returns a request of the Auth service. Root keeps a password that the test knows.
func (g *requests) aboutUsers() proto.Message {
	user, password := g.user(), g.password()
	if user == "root" {
		password = diffPasswords[g.IntN(2)]
	}
	switch n := g.IntN(200); {
	case n < 2:
		return &pb.AuthDisableRequest{}
	case n < 6:
		return &pb.AuthEnableRequest{}
	case n < 14:
		return &pb.AuthStatusRequest{}
	case n < 24:
		return &pb.AuthUserAddRequest{Name: user, Password: password, Options: &authpb.UserAddOptions{NoPassword: user != "root" && g.oneIn(4)}}
	case n < 29:
		return &pb.AuthUserDeleteRequest{Name: user}
	case n < 35:
		return &pb.AuthUserChangePasswordRequest{Name: user, Password: password}
	case n < 50:
		return &pb.AuthUserGetRequest{Name: user}
	case n < 56:
		return &pb.AuthUserListRequest{}
	case n < 70:
		if g.oneIn(10) {
			return &pb.AuthUserGrantRoleRequest{User: user, Role: "root"}
		}
		return &pb.AuthUserGrantRoleRequest{User: user, Role: g.oneOf(diffRoles[1:])}
	case n < 88:
		return &pb.AuthUserRevokeRoleRequest{Name: user, Role: g.role()}
	case n < 96:
		return &pb.AuthRoleAddRequest{Name: g.role()}
	case n < 99:
		return &pb.AuthRoleDeleteRequest{Role: g.role()}
	case n < 115:
		return &pb.AuthRoleGetRequest{Role: g.role()}
	case n < 120:
		return &pb.AuthRoleListRequest{}
	case n < 121:
		return &pb.AuthRoleGrantPermissionRequest{Name: g.role()}
	case n < 165:
		return &pb.AuthRoleGrantPermissionRequest{Name: g.role(), Perm: g.permission()}
	}
	p := g.permission()
	return &pb.AuthRoleRevokePermissionRequest{Role: g.role(), Key: p.Key, RangeEnd: p.RangeEnd}
}

// forUser returns a request outside of the Auth service.
func (g *requests) forUser() (q proto.Message) {
	if !g.oneIn(8) {
		for q = g.request(); hasEmptyRange(q.ProtoReflect()); q = g.request() {
		}
		return q
	}
	watch := &pb.WatchCreateRequest{Key: g.key(), RangeEnd: g.end()}
	if hasEmptyRange(watch.ProtoReflect()) {
		watch.RangeEnd = nil
	}
	others := []proto.Message{
		&pb.StatusRequest{}, &pb.MemberListRequest{}, &pb.AlarmRequest{}, &pb.AlarmRequest{Action: pb.AlarmRequest_DEACTIVATE},
		&pb.HashRequest{}, &pb.MemberPromoteRequest{ID: 1},
		&v3lockpb.UnlockRequest{Key: g.key()}, &v3electionpb.LeaderRequest{Name: g.key()},
	}
	others = append(others, slices.Repeat([]proto.Message{&pb.WatchRequest{RequestUnion: &pb.WatchRequest_CreateRequest{CreateRequest: watch}}}, 6)...)
	return others[g.IntN(len(others))]
}

// hasEmptyRange reports whether a request has a range that ends before it begins. Whether etcd
// allows that to a user depends on the shape of a tree.
func hasEmptyRange(m protoreflect.Message) (found bool) {
	if r, ok := m.Interface().(interface {
		GetKey() []byte
		GetRangeEnd() []byte
	}); ok {
		end := r.GetRangeEnd()
		return len(end) > 0 && string(end) != "\x00" && bytes.Compare(end, r.GetKey()) <= 0
	}
	m.Range(func(f protoreflect.FieldDescriptor, v protoreflect.Value) bool {
		switch {
		case f.Message() == nil:
		case f.IsList():
			for i := range v.List().Len() {
				found = found || hasEmptyRange(v.List().Get(i).Message())
			}
		default:
			found = hasEmptyRange(v.Message())
		}
		return !found
	})
	return found
}
