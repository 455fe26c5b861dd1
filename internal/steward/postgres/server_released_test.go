//go:build postgres

package postgres_test

import (
	"testing"

	"veche/internal/dev/testenv"
)

// The table and the statements of release 958ec32f. They never change. test/compat has its records.
const (
	releasedTable = `create table veche_witness
		(name text primary key, record jsonb, secret text, written_by bigint, written_on text)`
	releasedServer = `concat((select oid from pg_database where datname = current_database()), '/',
		(extract(epoch from pg_postmaster_start_time()) * 1000000)::bigint)`
	releasedRow = `insert into veche_witness values ('job',
		'{"format":1,"epoch":"7","serial":3,"voters":[{"id":"7"}]}', 'old', txid_current(), ` + releasedServer + `)`
	releasedRead = `select concat_ws(' ', record->>'serial', secret, written_by % 4294967296 = xmin::text::bigint,
		written_on = ` + releasedServer + `) from veche_witness where name = 'job'`
)

// Goal: during a deploy, neither today's candidates nor released ones take the others' row for a restored copy.
func TestRow_IsSharedWithARelease(t *testing.T) {
	s := newServer(t)
	released, today := connect(t, s.URL()), open(t, s.URL())
	released.do(releasedTable)
	released.do(releasedRow)
	row, err := today.Read(t.Context(), "")
	testenv.Check(t, err)
	if row.Roster.Serial != 3 || row.Copied || row.Secret != "old" {
		t.Fatalf("the released row reads as %+v", row)
	}
	testenv.Check(t, today.Write(t.Context(), row, record(4), "new"))
	if got := released.do(releasedRead); got != "4 new t t" {
		t.Errorf("the release reads %q", got)
	}
}
