//go:build postgres || record

package compat

import (
	"os"
	"os/exec"
	"testing"

	"veche/internal/dev/beam"
	"veche/internal/dev/pgserver"
	"veche/internal/dev/testenv"
	"veche/test/internal/releases"
)

// Goal: today's package for Erlang runs each key that a set of a release has stored, and none that it has removed.
func TestTable_KeepsTheKeysOfASet(t *testing.T) {
	pgserver.Isolate()
	for _, r := range releases.Since("6506bfc4") {
		t.Run(r.Commit, func(t *testing.T) {
			c, db := newOperator(t, testenv.Veche(t)), pgserver.For(t)
			fixtures := os.DirFS("testdata/" + r.Commit)
			_, err := db.SQL(text(t, fixtures, "set.sql"))
			check(t, err)
			equal(t, "the keys that run", c.runSet("../..", db, "open"), text(t, fixtures, "set.txt"))
		})
	}
}

// runSet calls a function of testdata/stored_set.erl with the package of a tree, and returns the keys that it prints.
func (c operator) runSet(tree string, db *pgserver.Server, function string) string {
	ebin := c.TempDir()
	check(c, beam.Compile(ebin, tree+"/clients/erlang/veche", "testdata/stored_set.erl"))
	cmd := exec.Command("erl", "-noinput", "-pa", ebin, "-kernel", "logger_level", "error", "-s", "stored_set", function)
	cmd.Dir, cmd.Env = ebin, append(os.Environ(), "VECHE_PROGRAM="+c.program, "VECHE_STORE="+db.URL())
	p := c.Spawn(cmd)
	p.MustExit(0)
	return p.Out.String()
}
