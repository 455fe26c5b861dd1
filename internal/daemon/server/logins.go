package server

import (
	"fmt"
	"time"

	"veche/internal/protocols/etcdapi"
	"veche/internal/service/auth"
)

// Logins configures how etcd's users log in. The zero value has etcd's defaults.
type Logins struct {
	// Token is the kind of token, as etcd's --auth-token: "simple", or "jwt" and its options.
	Token string
	// TokenTTL is how long a simple token lasts after its last use.
	TokenTTL time.Duration
	// BcryptCost is the cost of the hashes of new passwords.
	BcryptCost int
}

// serveUsers connects the gate to the users and roles of the service.
func (s *Server) serveUsers() error {
	l := &s.cfg.Logins
	jwt, err := auth.ParseTokenOptions(l.Token)
	if err != nil {
		return fmt.Errorf("Config.Logins.Token: %w", err)
	}
	s.gate.ServeUsers(auth.UsersConfig{
		Cluster: s.service, Self: uint64(s.cfg.Self), ClientError: etcdapi.ClientError, HasTree: s.service.HasTree,
		JWT: jwt, TokenTTL: l.TokenTTL, BcryptCost: l.BcryptCost,
	})
	return nil
}
