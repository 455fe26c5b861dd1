package electcmd

import (
	"os"
	"slices"
	"strings"

	"github.com/spf13/pflag"

	"veche/internal/daemon/cli"
	"veche/internal/elect/backend"
	"veche/internal/elect/pgstore"
	"veche/internal/elect/postgres"
)

// otherBackendFlags hold the elections elsewhere than in a store.
var otherBackendFlags = append([]string{"witness"}, otherClusterFlags...)

// clusterOnlyFlags have no meaning with a store.
var clusterOnlyFlags = slices.Concat(VoterFlags, cli.KeysFlags(), []string{
	"cluster-id", "failure-domain", "witness-timeout",
})

// storeFlags are the flags of veche elect for candidates whose elections PostgreSQL holds.
type storeFlags struct {
	text string // empty without a store
	db   *postgres.Database
}

func (f *storeFlags) declare(fs *pflag.FlagSet) {
	fs.StringVar(&f.text, "store", "", "postgres://…: hold the elections in a table of this database "+
		"(default: "+pgstore.Variable+", unless another flag names a cluster)")
}

// checkStore reports whether the candidate is to use a store, and then checks all that concerns it.
func (e *electCall) checkStore(fs *pflag.FlagSet) (used bool, err error) {
	f, source := &e.store, "--store"
	other := slices.IndexFunc(otherBackendFlags, func(name string) bool {
		return fs.Changed(name) && (name != "local" || e.local)
	})
	if !fs.Changed("store") && other < 0 || f.text == pgstore.InVariable {
		f.text, source = e.getenv(pgstore.Variable), pgstore.Variable
	}
	switch useless := slices.IndexFunc(clusterOnlyFlags, fs.Changed); {
	case f.text == "" && !fs.Changed("store"):
		return false, nil
	case other >= 0:
		return true, cli.Usagef("--store and --%s exclude each other, since each says where the elections are held",
			otherBackendFlags[other])
	case useless >= 0:
		return true, cli.Usagef("--%s needs a cluster. With %s there is none, and a candidate needs only the URL",
			clusterOnlyFlags[useless], source)
	}
	if f.db, err = pgstore.Parse(f.text); err != nil {
		return true, cli.Usagef("%s is not valid: %v", source, err)
	}
	if !fs.Changed("ttl") {
		e.TTL = pgstore.DefaultTTL
	}
	err = e.checkClient()
	e.setName(fs)
	e.Store = e.openStore
	return true, err
}

func (e *electCall) openStore() (backend.Client, func()) {
	c := pgstore.Open(pgstore.Config{
		Database: e.store.db, Platform: &e.voter.Platform, Log: e.Log, TTL: e.TTL, Known: e.Known,
	})
	return c, c.Close
}

func (e *electCall) explainStore() {
	facts := []any{"store", e.store.db.String(), "ttl", e.TTL}
	if ignored := e.store.db.Ignored; ignored != nil {
		facts = append(facts, "ignored_parameters", strings.Join(ignored, ","))
	}
	e.Log.Info("the elections are held in PostgreSQL", facts...)
}

// take hides the store from all children, and returns the variable for a second process of the same command.
func (f *storeFlags) take() []string {
	if f.text != "" {
		_ = os.Unsetenv(witnessVariable) // a team may keep it for a rollback; the name is valid
	}
	return takeURL("--store", pgstore.Variable, f.text)
}
