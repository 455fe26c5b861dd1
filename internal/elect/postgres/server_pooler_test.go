//go:build postgres

package postgres_test

import (
	"testing"

	"veche/internal/dev/testenv"
)

// Goal: what another client has left in a pooled connection does not lead to another table, and the client leaves
// nothing there. Method: the pool has one connection.
func TestPooler_LeaksNothingEitherWay(t *testing.T) {
	s := newServer(t)
	url := s.pooler("default_pool_size=1").URL()
	s.sql("create schema tenant authorization app")
	open(t, s.URL()).do(notes.Creation()...)
	open(t, s.URL()+"?schema=tenant").do(notes.Creation()...)
	connect(t, url).do("set search_path = tenant; set synchronous_commit = off; set lock_timeout = '1min';" +
		"set default_transaction_isolation = serializable; set client_min_messages = error")

	open(t, url).do(addNote)
	s.expect("select count(*) from public.notes; select count(*) from tenant.notes", "1\n0")
	const state = `select concat_ws(' ', current_setting('search_path'), current_setting('synchronous_commit'),
		current_setting('lock_timeout'), current_setting('client_min_messages'), current_setting('row_security'),
		(select count(*) from pg_prepared_statements))`
	if got := connect(t, url).do(state); got != "tenant off 1min error on 0" {
		t.Errorf("the pooled connection has the state %q", got)
	}
}

// Goal: a pooled connection that another client has made read-only is named, and the client goes on afterwards.
func TestPooler_LeaksReadOnly(t *testing.T) {
	s := newServer(t)
	url := s.pooler("default_pool_size=1").URL()
	c, other := open(t, url), connect(t, url)
	c.mustConnect()
	other.do("set default_transaction_read_only = on")
	c.mustRefuse("read-only")
	other.do("reset default_transaction_read_only")
	c.do(notes.Creation()...)
}

// Goal: the client goes on after a restart of the pooler, and after one of the server behind it.
func TestPooler_Restarts(t *testing.T) {
	s := newServer(t)
	p := s.pooler("server_login_retry=0")
	c := open(t, p.URL())
	c.do(notes.Creation()...)
	testenv.Check(t, p.Kill())
	c.mustRefuse() // on the connection that it has kept
	c.mustRefuse("connection refused")
	testenv.Check(t, p.Start())
	c.do(addNote)
	testenv.Check(t, s.Restart())
	until(t, "the pooler has a new connection", func() bool { return c.try(t.Context()) == nil })
	c.do(addNote)
}
