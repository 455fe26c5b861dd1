package config

import (
	"math"
	"time"

	"github.com/spf13/pflag"

	"veche/internal/daemon/cli"
	"veche/internal/daemon/server"
	"veche/internal/service/auth"
)

// userSettings are etcd's settings for logins.
type userSettings struct {
	token      string
	ttlSeconds uint
	bcryptCost uint
}

func (u *userSettings) flags(fs *pflag.FlagSet) {
	fs.StringVar(&u.token, "auth-token", "simple", "kind of token that users get: simple, or jwt,sign-method=RS256,priv-key=FILE[,pub-key=FILE][,ttl=5m]")
	fs.UintVar(&u.ttlSeconds, "auth-token-ttl", uint(auth.DefaultTokenTTL/time.Second), "seconds after which a simple token ends unless it is used")
	fs.UintVar(&u.bcryptCost, "bcrypt-cost", auth.DefaultBcryptCost, "cost of the hashes of new passwords, from 4 to 31; each step doubles the time")
}

func (u *userSettings) check() error {
	if _, err := auth.ParseTokenOptions(u.token); err != nil {
		return cli.Usagef("--auth-token: %v", err)
	}
	return nil
}

// Logins returns the settings as a server takes them.
func (u *userSettings) Logins() server.Logins {
	return server.Logins{
		Token: u.token, TokenTTL: time.Duration(min(u.ttlSeconds, math.MaxInt32)) * time.Second, BcryptCost: int(min(u.bcryptCost, math.MaxInt32)),
	}
}
