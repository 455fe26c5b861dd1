package api

import "context"

// A User is the name and password with which a client logs in.
type User struct{ Name, Password string }

type userKey struct{}

// WithUser returns a context whose requests to client ports are those of a user.
func WithUser(ctx context.Context, u *User) context.Context {
	return context.WithValue(ctx, userKey{}, u)
}

// UserOf returns the user of ctx, or nil.
func UserOf(ctx context.Context) *User {
	u, _ := ctx.Value(userKey{}).(*User)
	return u
}
