//go:build postgres || record

package compat

import (
	"os"
	"os/exec"
	"strconv"
	"strings"
	"testing"

	"veche/internal/dev/pgserver"
	"veche/internal/dev/testbed"
	"veche/internal/dev/testenv"
	"veche/test/internal/releases"
)

// storedValues are in each recorded table. The long key does not fit into the column of names.
var storedValues = map[string]string{"cursor": "kept", "ü 'x'\\": "a\tb\nc", strings.Repeat("long/", 500): "rest"}

// Goal: today's candidates use the table of a release with its values, its history and its marks of --once-per.
// Their tokens are larger. Method: restore the release's dump, in which a master has a lease that has to end first.
func TestTable_OpensWhole(t *testing.T) {
	pgserver.Isolate()
	for _, r := range releases.Since("ff59c225") {
		t.Run(r.Commit, func(t *testing.T) {
			c, db := newOperator(t, testenv.Veche(t)), pgserver.For(t)
			store, fixtures := "--store="+db.URL(), os.DirFS("testdata/"+r.Commit)
			sql := func(script string) string {
				out, err := db.SQL(script)
				check(t, err)
				return out
			}
			sql(text(t, fixtures, "table.sql"))
			equal(t, "the kinds of rows", sql("select string_agg(distinct kind, ' ') from veche"),
				"change head key lease left term value")
			largest, err := strconv.ParseInt(sql("select max(token) from veche"), 10, 64)
			check(t, err)

			for key, value := range storedValues {
				equal(t, "a value", c.ask("get", store, key), value+"\n")
			}
			equal(t, "the output of a claimed period", c.ask("elect", "report", store, inAges, "--", "echo", "ran"), "")
			if r.Has("6506bfc4") {
				mustKeepClaims(c.Cluster, r, store)
			}
			printed := c.ask("elect", "job", store, "--once", "--", "sh", "-c", "echo $VECHE_TOKEN")
			if token, _ := strconv.ParseInt(strings.TrimSpace(printed), 10, 64); token <= largest {
				t.Errorf("the token %q follows %d", printed, largest)
			}
			mustKeepTerms(t, text(t, fixtures, "table.json"), c.ask("elections", "--history", "-ojson", store))
		})
	}
}

// An operator runs the commands of one program.
type operator struct {
	*testbed.Cluster
	program string
}

func newOperator(t *testing.T, program string) operator {
	return operator{testbed.Options{Program: program}.Processes(t, 0), program}
}

// ask returns the standard output of a command that must succeed.
func (c operator) ask(args ...string) string {
	c.Helper()
	p := c.Spawn(exec.Command(c.program, args...))
	p.MustExit(0)
	return p.Out.String()
}
