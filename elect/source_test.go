package elect

import (
	"fmt"
	"slices"
	"strings"
	"testing"
)

// Goal: a steward is ephemeral exactly if it will use a witness. Method: name one in each way, and override it.
func TestConfig_WitnessImpliesEphemeral(t *testing.T) {
	for name, c := range map[string]struct {
		cfg      Config
		variable string
		want     bool
	}{
		"none":                      {},
		"setting":                   {cfg: Config{Witness: "kubernetes:app"}, want: true},
		"flag":                      {cfg: Config{Args: []string{"--witness", "kubernetes:app"}}, want: true},
		"only a timeout":            {cfg: Config{Args: []string{"--witness-timeout=9s"}}},
		"variable":                  {variable: "kubernetes:app", want: true},
		"variable, and not local":   {cfg: Config{Args: []string{"--local=false"}}, variable: "kind:app", want: true},
		"variable beside Local":     {cfg: Config{Local: true}, variable: "kubernetes:app"},
		"variable beside Endpoints": {cfg: Config{Endpoints: []string{"127.0.0.1:1"}}, variable: "kubernetes:app"},
	} {
		t.Setenv(witnessVariable, c.variable)
		if got := slices.Contains(c.cfg.args(), "--ephemeral"); got != c.want {
			t.Errorf("%s: the arguments are %q", name, c.cfg.args())
		}
	}
}

// Goal: Witness is never dropped silently, nor shown in the error. Method: add each setting that overrides it.
func TestStart_RefusesAWitnessBesideAnotherCluster(t *testing.T) {
	const address = "127.0.0.1:1"
	for _, c := range []struct {
		flag string
		cfg  Config
	}{
		{"--local", Config{Local: true}},
		{"--endpoints", Config{Endpoints: []string{address}}},
		{"--join", Config{Join: []string{address}}},
		{"--peers", Config{Peers: map[string]string{"a": address}}},
		{"--peers", Config{Args: []string{"--peers", "a=" + address}}},
		{"--witness", Config{Args: []string{"--witness=kubernetes:other"}}},
	} {
		c.cfg.Program, c.cfg.Witness = "no-such-program", "kind:password"
		_, err := Start(c.cfg)
		if err == nil || !strings.Contains(err.Error(), "with "+c.flag) || strings.Contains(err.Error(), "password") {
			t.Errorf("%s: got %v", c.flag, err)
		}
	}
}

// Goal: a setting wins over both variables, and the store's variable over the witness's. Store is never dropped
// silently. Method: set both variables.
func TestConfig_ChoosesTheStore(t *testing.T) {
	t.Setenv(storeVariable, "postgres://inherited")
	t.Setenv(witnessVariable, "postgres://inherited")
	for want, cfg := range map[string]Config{
		"[--store=$VECHE_STORE] [] <nil>":                               {},
		"[--store=$VECHE_STORE] [VECHE_STORE=url VECHE_WITNESS=] <nil>": {Store: "url"},
		"[--ephemeral] [VECHE_STORE= VECHE_WITNESS=kind:a] <nil>":       {Witness: "kind:a"},
		"[--store url] [] <nil>":                                        {Args: []string{"--store", "url"}},
		"[--local] [] <nil>":                                            {Local: true},
		"Store cannot be combined with --local":                         {Store: "url", Local: true},
		"either Store or Witness":                                       {Store: "url", Witness: "kind:a"},
	} {
		cfg.Overdue = func() {}
		if got := fmt.Sprint(cfg.args()[2:], cfg.sourceVariables(), cfg.checkSource()); !strings.Contains(got, want) {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}
