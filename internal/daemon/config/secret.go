package config

import (
	"crypto/sha256"
	"encoding/hex"
	"log/slog"

	"veche/internal/daemon/cli"
	"veche/internal/sys/secure"
)

// OpenOwnKeys returns the keys of --tls or of the secret, or nil if there are none.
func (c *Config) OpenOwnKeys(log *slog.Logger) (*secure.Keys, error) {
	switch {
	case c.Secret.IsSet():
		return c.OpenSecret(log)
	case c.TLS == "":
		return nil, nil
	}
	keys, err := secure.Open(c.TLS, log)
	if err != nil {
		return nil, cli.Usagef("--tls: %v", err)
	}
	return keys, nil
}

// OpenSecret returns the keys that a voter derives from its secret.
func (c *Config) OpenSecret(log *slog.Logger) (*secure.Keys, error) {
	cluster := c.ClusterToken
	if !secure.GoodName(cluster) { // a token may be any text
		sum := sha256.Sum256([]byte(cluster))
		cluster = "token-" + hex.EncodeToString(sum[:16])
	}
	return cli.OpenSecret(c.Secret, secure.Identity{Cluster: cluster, Role: secure.Member, Name: c.Name}, log)
}

// checkSecret opens the keys of a secret, if there is one. The server must have its name.
func (c *Config) checkSecret() error {
	if !c.Secret.IsSet() {
		return nil
	}
	if c.Insecure {
		return cli.Usagef("%s and --insecure-i-understand exclude each other; leave out the second one", c.Secret.Setting)
	}
	_, err := c.OpenSecret(nil) // the server opens them with a log
	return err
}
