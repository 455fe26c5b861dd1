package cli

import (
	"cmp"
	"fmt"
	"io"
	"os"
	"strings"

	"github.com/spf13/pflag"
	"golang.org/x/term"

	"veche/internal/service/api"
)

// The variables that stand for --user and --password.
const (
	userVariable     = "VECHE_USER"
	passwordVariable = "VECHE_PASSWORD"
)

// UserFlags are the flags that name a user and its password, as etcdctl's do.
type UserFlags struct{ user, password string }

func (f *UserFlags) declare(fs *pflag.FlagSet) {
	fs.StringVar(&f.user, "user", "", "log in as NAME or NAME:PASSWORD (default: the variable "+userVariable+")")
	fs.StringVar(&f.password, "password", "", "password of --user; other programs can see it, so prefer the variable "+passwordVariable+" or the prompt")
}

// Take returns the user, or nil if there is none, and removes its variables, so that no child
// inherits them. If no password is given, it asks the terminal and writes the question to prompt,
// unless that is nil.
func (f *UserFlags) Take(prompt io.Writer) (*api.User, error) {
	u := &api.User{Name: cmp.Or(f.user, os.Getenv(userVariable)), Password: f.password}
	inherited, inherits := os.LookupEnv(passwordVariable)
	_, _ = os.Unsetenv(userVariable), os.Unsetenv(passwordVariable) // the names are valid
	name, password, hasPassword := strings.Cut(u.Name, ":")
	switch {
	case u.Name == "" && u.Password == "":
		return nil, nil
	case name == "":
		return nil, Usagef("a password needs the name of its user in --user")
	case u.Password != "":
	case hasPassword:
		u.Name, u.Password = name, password
	case inherits:
		u.Password = inherited
	case prompt == nil || !term.IsTerminal(int(os.Stdin.Fd())):
		return nil, Usagef("the user %q needs a password, and there is no terminal to ask: set the variable %s", u.Name, passwordVariable)
	default:
		fmt.Fprint(prompt, "Password: ")
		typed, err := term.ReadPassword(int(os.Stdin.Fd()))
		if fmt.Fprintln(prompt); err != nil {
			return nil, Usagef("read the password: %v", err)
		}
		u.Password = string(typed)
	}
	return u, nil
}

// UserVariables returns the variables with which a second process of this command, which has the
// same flags, takes the same user.
func UserVariables(u *api.User) []string {
	if u == nil {
		return nil
	}
	return []string{userVariable + "=" + u.Name, passwordVariable + "=" + u.Password}
}
