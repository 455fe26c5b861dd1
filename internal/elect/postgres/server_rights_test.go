//go:build postgres

package postgres_test

import (
	"errors"
	"strings"
	"testing"

	"veche/internal/elect/postgres"
)

const hostile = `x"; drop table orders; -- 'é\ $$ $1`

// followAdvice runs the SQL of an error as the superuser. It must leave the session as it was.
func (s server) followAdvice(err error) {
	s.t.Helper()
	mustFail(s.t, err, "may not use the table", "run: ")
	if _, lasts := errors.AsType[postgres.Refusal](err); !lasts {
		s.t.Errorf("%q is no Refusal", err)
	}
	advice := err.Error()[strings.LastIndex(err.Error(), "run: ")+len("run: "):]
	s.expect(advice+"\nshow search_path", `"$user", public`)
}

// Goal: a user who may not create or use the table is given SQL, and exactly that mends it.
func TestRights_TheAdviceMendsThem(t *testing.T) {
	s := newServer(t)
	create, use := notes.Creation(), []string{addNote}
	for _, x := range []struct {
		name, user, schema, sql string
		script                  []string
	}{
		{"no right to create", "u1", "public", "drop table notes", create},
		{"table of another user", "u2", "public", "", use},
		{"only reading", "u3", "public", "grant select on notes to u3", use},
		{"missing schema", "u4", "absent", "", create},
		{"closed schema", "u5", "closed", "create schema closed", create},
		{"capitals", "My-App", "Jobs", "", create},
		{"keywords", "user", "order", "", create},
		{"rare keywords", "analyze", "check", "", create},
		{"hostile names", hostile, hostile, "", create},
	} {
		t.Run(x.name, func(t *testing.T) {
			s := s.in(t)
			s.sql("drop table if exists notes; create table if not exists orders ()")
			open(t, s.URL()).do(create...)
			c := open(t, s.addUser(x.user, x.schema))
			s.sql(x.sql)
			s.followAdvice(<-c.begin(t.Context(), x.script...))
			c.do(addNote)
			s.expect("select count(*) from "+identifier(x.schema)+".notes; table orders", "1")
		})
	}
}

// Goal: the roles to which Supabase grants each new table cannot read it, whoever has created it.
func TestRights_AnonymousRolesGetNothing(t *testing.T) {
	for _, x := range []struct {
		name, roles string
		byAdvice    bool
	}{
		{"created by a candidate", "anon, authenticated", false},
		{"created by an administrator", "anon, authenticated", true},
		{"only one of the roles", "anon", false},
	} {
		t.Run(x.name, func(t *testing.T) {
			s := newServer(t)
			s.sql("create role " + strings.ReplaceAll(x.roles, ",", "; create role") + ";" +
				"alter default privileges for role app, postgres in schema public grant all on tables to " + x.roles)
			s.sql("create table orders ()")
			if x.byAdvice {
				s.followAdvice(<-open(t, s.addUser("limited", "public")).begin(t.Context(), notes.Creation()...))
			} else {
				open(t, s.URL()).do(notes.Creation()...)
			}
			s.expect(countNotes, "0")
			for role := range strings.SplitSeq(x.roles, ", ") {
				s.sql("set role " + role + "; table orders")
				if out, err := s.SQL("set role " + role + "; " + countNotes); err == nil {
					t.Errorf("%s reads %q", role, out)
				}
			}
		})
	}
}

// Goal: a user who may not call a function of the store is told which one to grant.
func TestRights_ToAFunction(t *testing.T) {
	s := newServer(t)
	c := open(t, s.URL())
	for _, call := range []string{"md5('')", "pg_postmaster_start_time()", "pg_relation_filepath('pg_class')"} {
		name, _, _ := strings.Cut(call, "(")
		s.sql("revoke execute on function " + strings.Replace(name, "md5", "md5(text)", 1) + " from public")
		s.followAdvice(<-c.begin(t.Context(), "select "+call))
		c.do("select " + call)
	}
}
