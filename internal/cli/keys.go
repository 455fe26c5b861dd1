package cli

import (
	"cmp"
	"log/slog"
	"os"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"veche/internal/api"
	"veche/secure"
)

// Keys are the flags that name a client's keys: a directory of Veche's, or files as for etcdctl.
// They include its user.
type Keys struct {
	Dir   string
	files secure.Files
	User  UserFlags
}

// KeysFlag declares the flags of a client's keys.
func KeysFlag(fs *pflag.FlagSet, k *Keys) {
	fs.StringVar(&k.Dir, "tls", "", "directory with this client's tls.crt, tls.key and ca.crt (default: the one in the variable VECHE_TLS)")
	fs.StringVar(&k.files.Authorities, "cacert", "", "instead of --tls: authorities of the servers' certificates (default: those of this system)")
	fs.StringVar(&k.files.Cert, "cert", "", "instead of --tls: this client's certificate")
	fs.StringVar(&k.files.Key, "key", "", "key of --cert")
	fs.BoolVar(&k.files.AnyServer, "insecure-skip-tls-verify", false, "accept every certificate of a server, as those of --auto-tls need")
	k.User.declare(fs)
}

// HasFiles reports whether one of etcdctl's flags was set.
func (k *Keys) HasFiles() bool {
	return k.files.Authorities != "" || k.files.Cert != "" || k.files.Key != "" || k.files.AnyServer
}

// Text returns the flags for a command that is suggested, each after a space.
func (k *Keys) Text() (text string) {
	for _, f := range [][2]string{{"tls", k.Dir}, {"cacert", k.files.Authorities}, {"cert", k.files.Cert}, {"key", k.files.Key}} {
		if f[1] != "" {
			text += " " + FlagText(f[0], f[1])
		}
	}
	if k.files.AnyServer {
		text += " --insecure-skip-tls-verify"
	}
	return text
}

// Open returns the keys. Without flags they are those in the directory of VECHE_TLS, or nil.
func (k *Keys) Open(log *slog.Logger) (*secure.Keys, error) {
	dir := cmp.Or(k.Dir, os.Getenv("VECHE_TLS"))
	switch {
	case k.HasFiles() && k.Dir != "":
		return nil, Usagef("--tls excludes --cacert, --cert, --key and --insecure-skip-tls-verify; use one kind")
	case (k.files.Cert == "") != (k.files.Key == ""):
		return nil, Usagef("--cert and --key need each other")
	case k.HasFiles():
		keys, err := secure.OpenFiles(k.files, log)
		if err != nil {
			return nil, Usagef("the certificates cannot be used: %v", err)
		}
		return keys, nil
	case dir == "":
		return nil, nil
	}
	keys, err := secure.Open(dir, log)
	if err != nil {
		return nil, Usagef("--tls: %v", err)
	}
	return keys, nil
}

// UseKeys makes requests with the context of cmd use the keys and the user, if there are any.
func UseKeys(cmd *cobra.Command, k Keys) error {
	user, err := k.User.Take(cmd.ErrOrStderr())
	if err != nil {
		return err
	}
	cmd.SetContext(api.WithUser(cmd.Context(), user))
	keys, err := k.Open(nil)
	if keys != nil {
		cmd.SetContext(secure.NewContext(cmd.Context(), keys))
	}
	return err
}
