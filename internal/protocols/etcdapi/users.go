package etcdapi

import (
	"context"
	"encoding/base64"
	"fmt"

	"go.etcd.io/etcd/api/v3/authpb"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/protobuf/proto"

	"veche/internal/service/auth"
	"veche/internal/state/store"
)

// authService is etcd's Auth service.
type authService struct {
	pb.UnimplementedAuthServer
	s *Front
}

// change replicates a change, and logs who has asked for it.
func (a *authService) change(ctx context.Context, c *store.AuthChange, format string, names ...any) (*pb.ResponseHeader, error) {
	h, err := a.s.cfg.Service.ChangeAuth(ctx, c)
	err = clientError(err)
	a.s.cfg.Gate.Audit(callerOf(ctx), fmt.Sprintf(format, names...), err)
	return fromHeader(h), err
}

// read returns the current users and roles, if the client passes a check.
func (a *authService) read(ctx context.Context, check func(store.Rights) error) (*store.Auth, *pb.ResponseHeader, error) {
	state, h, err := a.s.cfg.Service.ReadAuth(ctx, check)
	return state, fromHeader(h), clientError(err)
}

func (a *authService) AuthEnable(ctx context.Context, _ *pb.AuthEnableRequest) (*pb.AuthEnableResponse, error) {
	h, err := a.change(ctx, &store.AuthChange{Verb: store.AuthEnable}, "enable authentication")
	return &pb.AuthEnableResponse{Header: h}, err
}

func (a *authService) AuthDisable(ctx context.Context, _ *pb.AuthDisableRequest) (*pb.AuthDisableResponse, error) {
	h, err := a.change(ctx, &store.AuthChange{Verb: store.AuthDisable}, "disable authentication")
	return &pb.AuthDisableResponse{Header: h}, err
}

// AuthStatus answers anonymous clients too.
func (a *authService) AuthStatus(ctx context.Context, _ *pb.AuthStatusRequest) (*pb.AuthStatusResponse, error) {
	state, h, err := a.read(ctx, func(rights store.Rights) error {
		if err := rights.Identified(); err != store.ErrUserEmpty {
			return err
		}
		return nil
	})
	if err != nil {
		return nil, err
	}
	return &pb.AuthStatusResponse{Header: h, Enabled: state.Enabled, AuthRevision: state.Revision}, nil
}

// Authenticate returns a token for a user and its password.
func (a *authService) Authenticate(ctx context.Context, r *pb.AuthenticateRequest) (*pb.AuthenticateResponse, error) {
	ctx = usageOf(ctx).forLogin(ctx)
	if proto.Size(r) > loginBytesMax {
		return nil, rpctypes.ErrGRPCRequestTooLarge
	}
	a.s.cfg.Load.Requests.Add(-1) // logins have a limit of their own, which may exceed that of a small server
	defer a.s.cfg.Load.Requests.Add(1)
	token, err := a.s.cfg.Gate.Login(ctx, callerOf(ctx), r.GetName(), r.GetPassword())
	if err != nil {
		return nil, clientError(err)
	}
	rev := a.s.cfg.Service.StoreFigures().Revision
	return &pb.AuthenticateResponse{Header: a.s.header(rev, 0), Token: token}, nil
}

// hash returns the hash of a password, or else the one that the client has sent in base64.
func (a *authService) hash(ctx context.Context, password, hashed string) ([]byte, error) {
	if password != "" || hashed == "" {
		hash, err := a.s.cfg.Gate.HashPassword(ctx, callerOf(ctx), password)
		return hash, clientError(err)
	}
	hash, err := base64.StdEncoding.DecodeString(hashed)
	if err != nil {
		return nil, clientError(auth.ErrNoPassword) // as in etcd
	}
	return hash, nil
}

func (a *authService) UserAdd(ctx context.Context, r *pb.AuthUserAddRequest) (_ *pb.AuthUserAddResponse, err error) {
	c := &store.AuthChange{Verb: store.AuthAddUser, User: r.GetName(), NoPassword: r.GetOptions().GetNoPassword()}
	if !c.NoPassword {
		if c.Hash, err = a.hash(ctx, r.GetPassword(), r.GetHashedPassword()); err != nil {
			return nil, err
		}
	}
	h, err := a.change(ctx, c, "add the user %.100q", c.User)
	return &pb.AuthUserAddResponse{Header: h}, err
}

// UserChangePassword ends the tokens of a user. As in etcd, no password is valid after an empty one.
func (a *authService) UserChangePassword(ctx context.Context, r *pb.AuthUserChangePasswordRequest) (_ *pb.AuthUserChangePasswordResponse, err error) {
	c := &store.AuthChange{Verb: store.AuthChangePassword, User: r.GetName()}
	if r.GetPassword() != "" || r.GetHashedPassword() != "" {
		if c.Hash, err = a.hash(ctx, r.GetPassword(), r.GetHashedPassword()); err != nil {
			return nil, err
		}
	}
	h, err := a.change(ctx, c, "change the password of %.100q", c.User)
	return &pb.AuthUserChangePasswordResponse{Header: h}, err
}

func (a *authService) UserDelete(ctx context.Context, r *pb.AuthUserDeleteRequest) (*pb.AuthUserDeleteResponse, error) {
	h, err := a.change(ctx, &store.AuthChange{Verb: store.AuthDeleteUser, User: r.GetName()}, "delete the user %.100q", r.GetName())
	return &pb.AuthUserDeleteResponse{Header: h}, err
}

func (a *authService) UserGrantRole(ctx context.Context, r *pb.AuthUserGrantRoleRequest) (*pb.AuthUserGrantRoleResponse, error) {
	c := &store.AuthChange{Verb: store.AuthGrantRole, User: r.GetUser(), Role: r.GetRole()}
	h, err := a.change(ctx, c, "grant the role %.100q to %.100q", c.Role, c.User)
	return &pb.AuthUserGrantRoleResponse{Header: h}, err
}

func (a *authService) UserRevokeRole(ctx context.Context, r *pb.AuthUserRevokeRoleRequest) (*pb.AuthUserRevokeRoleResponse, error) {
	c := &store.AuthChange{Verb: store.AuthRevokeRole, User: r.GetName(), Role: r.GetRole()}
	h, err := a.change(ctx, c, "revoke the role %.100q from %.100q", c.Role, c.User)
	return &pb.AuthUserRevokeRoleResponse{Header: h}, err
}

func (a *authService) UserGet(ctx context.Context, r *pb.AuthUserGetRequest) (*pb.AuthUserGetResponse, error) {
	state, h, err := a.read(ctx, func(rights store.Rights) error { return rights.SeeUser(r.GetName()) })
	if err != nil {
		return nil, err
	}
	u := state.User(r.GetName())
	if u == nil {
		return nil, rpctypes.ErrGRPCUserNotFound
	}
	return &pb.AuthUserGetResponse{Header: h, Roles: u.Roles}, nil
}

func (a *authService) UserList(ctx context.Context, _ *pb.AuthUserListRequest) (*pb.AuthUserListResponse, error) {
	state, h, err := a.read(ctx, store.Rights.Administer)
	if err != nil {
		return nil, err
	}
	res := &pb.AuthUserListResponse{Header: h}
	for _, u := range state.Users {
		res.Users = append(res.Users, u.Name)
	}
	return res, nil
}

func (a *authService) RoleAdd(ctx context.Context, r *pb.AuthRoleAddRequest) (*pb.AuthRoleAddResponse, error) {
	h, err := a.change(ctx, &store.AuthChange{Verb: store.AuthAddRole, Role: r.GetName()}, "add the role %.100q", r.GetName())
	return &pb.AuthRoleAddResponse{Header: h}, err
}

func (a *authService) RoleDelete(ctx context.Context, r *pb.AuthRoleDeleteRequest) (*pb.AuthRoleDeleteResponse, error) {
	h, err := a.change(ctx, &store.AuthChange{Verb: store.AuthDeleteRole, Role: r.GetRole()}, "delete the role %.100q", r.GetRole())
	return &pb.AuthRoleDeleteResponse{Header: h}, err
}

func (a *authService) RoleGrantPermission(ctx context.Context, r *pb.AuthRoleGrantPermissionRequest) (*pb.AuthRoleGrantPermissionResponse, error) {
	p := r.GetPerm()
	if p == nil {
		return nil, rpctypes.ErrGRPCPermissionNotGiven
	}
	c := &store.AuthChange{
		Verb: store.AuthGrantPermission, Role: r.GetName(),
		Permission: store.Permission{Access: store.Access(p.GetPermType()), Key: p.GetKey(), End: p.GetRangeEnd()},
	}
	h, err := a.change(ctx, c, "grant %v from %.100q to %.100q to the role %.100q", p.GetPermType(), p.GetKey(), p.GetRangeEnd(), c.Role)
	return &pb.AuthRoleGrantPermissionResponse{Header: h}, err
}

func (a *authService) RoleRevokePermission(ctx context.Context, r *pb.AuthRoleRevokePermissionRequest) (*pb.AuthRoleRevokePermissionResponse, error) {
	c := &store.AuthChange{Verb: store.AuthRevokePermission, Role: r.GetRole(), Permission: store.Permission{Key: r.GetKey(), End: r.GetRangeEnd()}}
	h, err := a.change(ctx, c, "revoke the permission from %.100q to %.100q from the role %.100q", r.GetKey(), r.GetRangeEnd(), c.Role)
	return &pb.AuthRoleRevokePermissionResponse{Header: h}, err
}

// RoleGet returns the permissions of a role. The role root has one for all keys, whatever was granted.
func (a *authService) RoleGet(ctx context.Context, r *pb.AuthRoleGetRequest) (*pb.AuthRoleGetResponse, error) {
	state, h, err := a.read(ctx, func(rights store.Rights) error { return rights.SeeRole(r.GetRole()) })
	if err != nil {
		return nil, err
	}
	role := state.Role(r.GetRole())
	if role == nil {
		return nil, rpctypes.ErrGRPCRoleNotFound
	}
	list := role.Permissions
	if role.Name == store.Root {
		list = []store.Permission{{Access: store.AccessReadWrite, End: []byte{0}}}
	}
	res := &pb.AuthRoleGetResponse{Header: h}
	for _, p := range list {
		res.Perm = append(res.Perm, &authpb.Permission{PermType: authpb.Permission_Type(p.Access), Key: p.Key, RangeEnd: p.End})
	}
	return res, nil
}

func (a *authService) RoleList(ctx context.Context, _ *pb.AuthRoleListRequest) (*pb.AuthRoleListResponse, error) {
	state, h, err := a.read(ctx, store.Rights.Administer)
	if err != nil {
		return nil, err
	}
	res := &pb.AuthRoleListResponse{Header: h}
	for _, role := range state.Roles {
		res.Roles = append(res.Roles, role.Name)
	}
	return res, nil
}
