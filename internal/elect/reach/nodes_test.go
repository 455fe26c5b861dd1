package reach

import (
	"os"
	"regexp"
	"strings"
	"testing"

	"veche/internal/dev/testenv"
)

// Goal: addresses and secrets are those of the Erlang package. Method: take the values that its own tests demand.
func TestNodes_AreDerivedAsInErlang(t *testing.T) {
	source, err := os.ReadFile("../../../clients/erlang/veche/test/veche_nodes_tests.erl")
	testenv.Check(t, err)
	voters := regexp.MustCompile(`\{(\S+@\S+), \{<<"\S+">>, <<"(\S+)">>\}\}`).FindAllStringSubmatch(string(source), -1)
	secret := regexp.MustCompile(`<<"(\w{64})">>,\n.*veche_cookie:secret\('(\w+)'\)`).FindStringSubmatch(string(source))
	if len(voters) < 6 || secret == nil {
		t.Fatalf("Erlang's tests have the voters %q and the secret %q", voters, secret)
	}
	for _, m := range voters {
		if got, err := nodeAddresses(m[1], ""); err != nil || got[0] != m[2] {
			t.Errorf("%s is at %v, want %s: %v", m[1], got, m[2], err)
		}
	}
	if got := cookieSecret(secret[2]); got != secret[1] {
		t.Errorf("the secret is %s, want %s", got, secret[1])
	}
}

// Goal: a list may be pasted from a configuration, and the setting port has both of its forms.
func TestNodes_TakeThePackagesSettings(t *testing.T) {
	for _, c := range []struct{ nodes, port, want string }{
		{`['app@h1', app@h2]`, "", "h1:28255 h2:28255"},
		{`[:"app@h1", :app@h2]`, "7000", "h1:7000 h2:7000"},
		{"app@h1,app@h2", "app@h2=7000,gone@h3=1", "h1:28255 h2:7000"},
	} {
		if got, err := nodeAddresses(c.nodes, c.port); strings.Join(got, " ") != c.want {
			t.Errorf("%+v: got %v, %v", c, got, err)
		}
	}
}
