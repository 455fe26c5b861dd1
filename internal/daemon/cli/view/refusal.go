package view

import (
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"

	"veche/internal/daemon/cli"
	"veche/internal/service/api"
	"veche/internal/sys/secure"
)

// A refusal is the answer of a member that does not accept the user or the certificate of a request.
type refusal string

func (r refusal) Error() string { return string(r) }

// IsRefusal reports whether err means that a member has answered, but refuses the user or the certificate.
func IsRefusal(err error) bool {
	_, ok := errors.AsType[refusal](err)
	return ok
}

// needsTLS is the answer of a port with TLS to a request without it.
type needsTLS string

func (n needsTLS) Error() string { return string(n) }

// isBadTLS reports whether err means that a server listens, but that no secure connection to it was made.
func isBadTLS(err error) bool {
	_, plain := errors.AsType[needsTLS](err)
	return plain || secure.IsRefusal(err)
}

// errorIn returns the error in a member's answer with a status of HTTP, or nil if it is no such answer.
// user is nil if the request had none.
func errorIn(code int, body []byte, user *api.User) error {
	var answer struct{ Message string }
	if json.Unmarshal(body, &answer) != nil {
		return nil
	}
	text, ours := strings.CutPrefix(answer.Message, "veche: ")
	switch {
	case !ours && !strings.HasPrefix(text, "etcdserver: "):
		return nil
	case code != http.StatusUnauthorized && code != http.StatusForbidden:
		return errors.New(text)
	case ours:
		return refusal(text)
	case user == nil:
		return refusal("authentication is enabled: name a user with --user, or in the variable VECHE_USER")
	}
	return refusal(fmt.Sprintf("%s (as the user %q)", text, user.Name))
}

// NoReport returns the error for answers of which none has a report. A refusal says more than silence.
func NoReport(answers []Answer) error {
	last := ""
	for _, a := range answers {
		if a.Refused {
			return cli.Failf("the member at %s refuses this client: %s", a.Endpoint, a.Err)
		}
		last = a.Endpoint + ": " + a.Err
	}
	if at := slices.IndexFunc(answers, func(a Answer) bool { return a.BadTLS }); at >= 0 {
		return cli.Failf("no secure connection to %s: %s", answers[at].Endpoint, answers[at].Err)
	}
	return cli.Failf("no member answers; %s", last)
}
