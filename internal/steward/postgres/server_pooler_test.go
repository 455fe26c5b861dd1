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
	open(t, s.URL()).write(1)
	s.sql("create schema tenant authorization app")
	open(t, s.URL()+"?schema=tenant").write(100)
	connect(t, url).do("set search_path = tenant; set synchronous_commit = off; set lock_timeout = '1min';" +
		"set default_transaction_isolation = serializable; set timezone = 'Asia/Tokyo'; set extra_float_digits = -5")

	c := open(t, url)
	if pooled, direct := c.mustHave(1), open(t, s.URL()).read(); pooled.Copied || pooled.Version != direct.Version {
		t.Errorf("the row is %+v through the pooler, and %+v without", pooled, direct)
	}
	c.write(2)
	s.expect("select record->'serial' from tenant.veche_witness", "100")
	const state = `select concat_ws(' ', current_setting('search_path'), current_setting('synchronous_commit'),
		current_setting('lock_timeout'), (select count(*) from pg_prepared_statements))`
	if got := connect(t, url).do(state); got != "tenant off 1min 0" {
		t.Errorf("the pooled connection has the state %q", got)
	}
}

// Goal: a pooled connection that another client has made read-only is named, and the client goes on afterwards.
func TestPooler_LeaksReadOnly(t *testing.T) {
	s := newServer(t)
	url := s.pooler("default_pool_size=1").URL()
	c, other := open(t, url), connect(t, url)
	read := c.write(1)
	other.do("set default_transaction_read_only = on")
	c.mustRefuse("read-only")
	mustBeUnknown(t, c.swap(read, 2), "read-only")
	other.do("reset default_transaction_read_only")
	c.mustHave(1)
	c.write(3)
}

// Goal: the client goes on after a restart of the pooler, and after one of the server behind it.
func TestPooler_Restarts(t *testing.T) {
	s := newServer(t)
	p := s.pooler("server_login_retry=0")
	c := open(t, p.URL())
	c.write(1)
	testenv.Check(t, p.Kill())
	c.mustRefuse("connection refused")
	testenv.Check(t, p.Start())
	c.write(2)
	testenv.Check(t, s.Restart())
	c.write(3)
}
