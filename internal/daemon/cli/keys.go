package cli

import (
	"cmp"
	"log/slog"
	"os"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"veche/internal/service/api"
	"veche/internal/sys/secret"
	"veche/internal/sys/secure"
)

// Keys are the flags that name a client's keys: a directory of Veche's, files as for etcdctl, or a secret.
// They include its user.
type Keys struct {
	Dir        string
	files      secure.Files
	secretFile string
	flags      *pflag.FlagSet
	User       UserFlags

	Secret secret.Source // set by FindSecret
}

// KeysFlag declares the flags of a client's keys.
func KeysFlag(fs *pflag.FlagSet, k *Keys) {
	fs.StringVar(&k.Dir, "tls", "", "directory with this client's tls.crt, tls.key and ca.crt (default: the one in the variable VECHE_TLS)")
	fs.StringVar(&k.secretFile, "secret-file", "", "instead of --tls: file with the secret that the voters of veche elect share (default: the variable "+secret.Variable+", or the file in "+secret.FileVariable+")")
	fs.StringVar(&k.files.Authorities, "cacert", "", "instead of --tls: authorities of the servers' certificates (default: those of this system)")
	fs.StringVar(&k.files.Cert, "cert", "", "instead of --tls: this client's certificate")
	fs.StringVar(&k.files.Key, "key", "", "key of --cert")
	fs.BoolVar(&k.files.AnyServer, "insecure-skip-tls-verify", false, "accept every certificate of a server, as those of --auto-tls need")
	k.User.declare(fs)
	k.flags = fs
}

// KeysFlags returns the names of the flags that KeysFlag declares.
func KeysFlags() (names []string) {
	var fs pflag.FlagSet
	KeysFlag(&fs, &Keys{})
	fs.VisitAll(func(f *pflag.Flag) { names = append(names, f.Name) })
	return names
}

// HasFiles reports whether one of etcdctl's flags was set.
func (k *Keys) HasFiles() bool {
	return k.files.Authorities != "" || k.files.Cert != "" || k.files.Key != "" || k.files.AnyServer
}

// Text returns the flags for a command that is suggested, each after a space.
func (k *Keys) Text() (text string) {
	for _, f := range [][2]string{{"tls", k.Dir}, {"secret-file", k.secretFile}, {"cacert", k.files.Authorities}, {"cert", k.files.Cert}, {"key", k.files.Key}} {
		if f[1] != "" {
			text += " " + FlagText(f[0], f[1])
		}
	}
	if k.files.AnyServer {
		text += " --insecure-skip-tls-verify"
	}
	return text
}

// FindSecret sets k.Secret, if a secret is to be used. Flags come before variables. Of each, only one kind of keys may be set.
func (k *Keys) FindSecret() (err error) {
	switch certificates, file := k.Dir != "" || k.HasFiles(), k.flags.Changed("secret-file"); {
	case file && certificates:
		return Usagef("--secret-file excludes --tls, --cacert, --cert, --key and --insecure-skip-tls-verify; use one kind")
	case file:
		k.Secret = secret.Source{Setting: "--secret-file", File: k.secretFile}
	case !certificates:
		if k.Secret, err = secret.FromVariables(); err != nil {
			return Usagef("%v", err)
		}
		if k.Secret.IsSet() && os.Getenv("VECHE_TLS") != "" {
			return Usagef("both %s and VECHE_TLS are set; unset one of them", k.Secret.Setting)
		}
	}
	return nil
}

// OpenSecret returns the keys that are derived from a secret. Its error names the setting.
func OpenSecret(source secret.Source, self secure.Identity, log *slog.Logger) (*secure.Keys, error) {
	keys, err := secure.OpenSecret(source, self, log)
	if err != nil {
		return nil, Usagef("%s: %v", source.Setting, err)
	}
	return keys, nil
}

// secretClient returns who a client with a secret is. Its name is that of its machine, for the audit log.
func secretClient() secure.Identity {
	name, _ := os.Hostname()
	if !secure.GoodName(name) {
		name = "client"
	}
	return secure.Identity{Cluster: "veche", Role: secure.Operator, Name: name}
}

// Open returns the keys, after FindSecret. Without flags or a secret they are those in the directory of VECHE_TLS, or nil.
func (k *Keys) Open(log *slog.Logger) (*secure.Keys, error) {
	dir := cmp.Or(k.Dir, os.Getenv("VECHE_TLS"))
	switch {
	case k.Secret.IsSet():
		return OpenSecret(k.Secret, secretClient(), log)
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
func UseKeys(cmd *cobra.Command, k *Keys) error {
	if err := k.FindSecret(); err != nil {
		return err
	}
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
