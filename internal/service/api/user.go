package api

import (
	"context"
	"encoding/base64"
)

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

// UserScheme is a scheme of the header Authorization. It is like Basic, but never holds the token
// of a role, so a server without authentication ignores it and goes by the certificate.
const UserScheme = "Veche-User"

// authorization returns the header with which a request is that of u.
func (u *User) authorization() string {
	return UserScheme + " " + base64.StdEncoding.EncodeToString([]byte(u.Name+":"+u.Password))
}
