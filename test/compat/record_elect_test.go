//go:build record

package compat

import (
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"veche/internal/dev/pgserver"
	"veche/internal/dev/testbed"
	"veche/internal/rules/termhistory"
)

// This file records what veche elect stores.

// roster records the Lease as the release's stewards send it to the API server of its test bed.
func (r recorder) roster(t *testing.T) {
	out, err := filepath.Abs(filepath.Join("testdata", r.Commit, "witness.json"))
	check(t, err)
	_, err = run(r.sources, "go", "test", "-vet=off", "-trimpath", "./program/roster", "-args", "-out", out)
	check(t, err)
}

// voters records three voters of veche elect after several terms.
func (r recorder) voters(t *testing.T) {
	s := newSite(t, r.server)
	for _, m := range s.Others(s.d) {
		s.write(m.Name+".flags", fmt.Sprintf("--name %s --data-dir %[1]s.veche --ttl 1500ms --peers %s",
			m, testbed.List(s.a, s.b, s.c)))
	}
	for range 3 {
		s.holdTerm(s.a, s.b, s.c)
	}
	r.save(s, "voters")
}

// edited records four nodes whose list was changed from a, b, c to a, b, d. So c is a candidate without a vote.
// They have a stored key, and a history with several reasons.
func (r recorder) edited(t *testing.T) {
	s := newSite(t, r.server)
	list := func(voters ...*testbed.Member) {
		for _, m := range s.Members {
			s.write(m.Name+".flags", fmt.Sprintf("--name %s --data-dir %[1]s.veche --listen-client %s --peers %s",
				m, m.ClientAddr(), testbed.List(voters...)))
		}
	}
	list(s.a, s.b, s.c)
	s.holdTerm(s.a, s.b, s.c)
	list(s.a, s.b, s.d)
	s.stand(s.Members...)
	s.Until("d votes in the place of c", func() bool { return s.voters(s.a) == "a b d" && s.voters(s.c) == "a b d" })
	s.a.Put("cursor", "kept", 0)
	at := "--endpoints=" + s.a.ClientAddr()
	endTerms(s.Cluster, at)

	records := map[string]string{}
	s.Until("each term has its record", func() bool {
		ended := endedTerms(s, s.do("elections --history -ojson "+at))
		found, err := pb.NewKVClient(s.a.Conn()).Range(s.Context(),
			&pb.RangeRequest{Key: []byte(termhistory.Prefix), RangeEnd: []byte("/veche/terms0")})
		check(t, err)
		n := 0
		for _, kv := range found.Kvs {
			records[string(kv.Key)] = string(kv.Value)
			if term, _ := termhistory.ParseRecord(kv.Key, kv.Value); term.Reason != "" {
				n++
			}
		}
		return n >= len(ended)
	})
	keys, err := json.MarshalIndent(records, "", " ")
	check(t, err)
	s.write("records.json", string(keys))
	s.write("history.json", s.do("elections --history -ojson "+at))
	s.withdraw(s.Members...)
	r.save(s, "voters-edited")
}

// endTerms leaves terms with several reasons in the history. One has a name and a value that need escaping.
func endTerms(c *testbed.Cluster, setting string) {
	for _, x := range []struct {
		election, value, command string
		code                     int
	}{{"lock", "a", "true", 0}, {"reports/nächtlich", "b 'c'\\", "exit 3", 3}, {"lock", "d", "kill -9 $$", 137}} {
		code, out := c.Veche("elect", x.election, setting, "--once", "--value", x.value, "--", "sh", "-c", x.command)
		if code != x.code {
			c.Fatalf("%q exits with %d:\n%s", x.command, code, out)
		}
	}
}

// dumpNotes matches the lines of a dump that differ between runs, or that an older psql refuses.
var dumpNotes = regexp.MustCompile(`(?m)^(--.*|\\(un)?restrict .*|)\n`)

// table records a dump of the store's table with each kind of row. A master runs and a candidate waits meanwhile.
func (r recorder) table(t *testing.T) {
	c, db := newOperator(t, r.server), pgserver.For(t)
	store := "--store=" + db.URL()
	for key, value := range storedValues {
		c.ask("put", store, key, value)
	}
	endTerms(c.Cluster, store)
	for k, name := range []string{"a", "b"} {
		c.Add(name).Exec(r.server, "elect", "job", store, "--ttl=4s", "--name", name, "--", "sleep", "600")
		check(t, db.AwaitSQL("select count(*) from veche where kind = 'key'", fmt.Sprint(k+1)))
	}
	c.ask("elect", "report", store, inAges, "--", "true")
	r.claim(c.Cluster, store)
	r.dump(t, db, "table.sql")
	r.write(t, "table.json", c.ask("elections", "--history", "-ojson", store))
}

// set records the table of an Erlang application that has a set, and the keys that run.
func (r recorder) set(t *testing.T) {
	db := pgserver.For(t)
	r.write(t, "set.txt", newOperator(t, r.server).runSet(r.sources, db, "record"))
	r.dump(t, db, "set.sql")
}

// claimed records a single server with the claims of --once-per.
func (r recorder) claimed(t *testing.T) {
	s := r.alone(t)
	r.claim(s.Cluster, "--endpoints="+s.a.ClientAddr())
	s.a.Kill()
	r.save(s, "service-claims")
}

// claim makes the claims. The command of the open one still runs afterwards.
func (r recorder) claim(c *testbed.Cluster, setting string) {
	for _, x := range claims {
		p := c.Spawn(exec.Command(r.server, "elect", x.election, inAges, "--ttl=4s", setting, "--", "sh", "-c", x.command))
		if x.election == "open" {
			p.Out.Await()
		} else {
			p.Exit()
		}
		c.Until("the claim of "+x.election+" has its state", func() bool {
			_, claim := c.Veche("get", x.election+".claimed", setting)
			return strings.Contains(claim, x.state)
		})
	}
}

func (r recorder) dump(t *testing.T, db *pgserver.Server, name string) {
	dump, err := db.Dump()
	check(t, err)
	r.write(t, name, dumpNotes.ReplaceAllString(dump, ""))
}

func (r recorder) write(t *testing.T, name, content string) {
	check(t, os.WriteFile(filepath.Join("testdata", r.Commit, name), []byte(content), 0o644))
}
