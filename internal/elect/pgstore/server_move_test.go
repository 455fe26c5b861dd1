//go:build postgres

package pgstore

import (
	"testing"

	"veche/internal/dev/testenv"
)

// Goal: the row of a former witness is believed only as a candidate has written it, and is taken only at the version
// that was waited out. Method: a restore writes the same text again, but in another transaction.
func TestWitness_IsTakenOnlyAsItWasRead(t *testing.T) {
	s := newServer(t)
	s.sql(`create table veche_witness (name text primary key, record jsonb, written_by bigint, written_on text);
		grant all on veche_witness to app;
		insert into veche_witness values ('job', '{"format": 1, "epoch": "9", "voters": [{"id": "9"}], "closed": true}',
			txid_current())`)
	u := s.leased()
	read := func() witnessRow {
		rows, err := u.readWitnesses(u.ctx, "job")
		testenv.Check(t, err)
		return rows["job"]
	}
	written := read()
	s.sql("update veche_witness set name = name")
	restored := read()
	if !written.roster.Closed || !restored.roster.Blank() {
		t.Errorf("the row is %+v, and after a restore %+v", written, restored)
	}
	for _, try := range []struct{ version, epoch string }{{written.version, "9"}, {restored.version, "1"}} {
		s.sql(bind(sqlHold, u.id, text("job"), text(try.version)).String())
		s.expect("select record->>'epoch' from veche_witness", try.epoch)
	}
}
