package pgstore

import (
	"context"
	"encoding/json"
	"fmt"
	"time"

	"veche/internal/elect/postgres"
	"veche/internal/rules/founding/roster"
	"veche/internal/rules/table"
	"veche/internal/sys/sleep"
)

// While a team moves from a witness to the store, or back, both kinds of candidates run. The row of the witness decides
// between them. A lease is granted only once that row's cluster has ended, and each renewal rewrites the row. To
// candidates with the witness, all such leases look like one cluster that they cannot reach.

// In these statements, $1 is a lease and $2 the name of the row. The epoch is roster.StoreEpoch.
const (
	ofStore = `record->>'epoch' = '1'`
	signed  = `written_by = txid_current(), written_on = ` + postgres.WitnessServer
	// nextRecord keeps the order of the records, and the tokens rising after a move back.
	nextRecord = `'serial', case when ` + ofStore + ` then (record->>'serial')::bigint + 1 else 1 end,
		'floor', ` + revision + `, 'revision', greatest(` + revision + `, ` + date + `)`

	// sqlHold takes the row if it has the version $3. With anyUnwritten, it takes one that has never had a cluster.
	sqlHold = `update veche_witness set ` + signed + `, record = jsonb_build_object('format', 1, 'epoch', '1',
			'voters', '[{"id": "1"}]'::jsonb, 'holder', 'candidates with --store', ` + nextRecord + `,
			'timeout', greatest((select ttl / 1000 from veche where ` + isLease + `),
				case when ` + ofStore + ` and record->'closed' is null then (record->>'timeout')::bigint end))
		where name = $2 and exists (select from veche where ` + isLease + `)
		and (` + ofStore + ` or ` + postgres.WitnessVersion + ` = $3 or record is null and $3 = '` + anyUnwritten + `')`
	// sqlTaken has a row if sqlHold has failed.
	sqlTaken = `select name from veche_witness where name = $2 and written_by is distinct from txid_current()`
	// sqlClose lets candidates with the witness begin at once after the last lease.
	sqlClose = `update veche_witness
		set ` + signed + `, record = record || jsonb_build_object('closed', true, ` + nextRecord + `)
		where name = $2 and ` + ofStore + `
		and not exists (select from veche where kind = 'lease' and value = convert_to($2, 'UTF8'))`

	// sqlWitnesses returns the row $2, or all if that is empty.
	sqlWitnesses = `select name, ` + postgres.WitnessVersion + `, record, written_by % 4294967296 = xmin::text::bigint
		from veche_witness where $2 in (name, '')`

	anyUnwritten = "unwritten"
)

// A witnessRow is one version of a row.
type witnessRow struct {
	version string
	roster  roster.Roster // blank unless a candidate has written it last
	floor   int64         // no token of its cluster is larger
}

// hold is what an answer says of the row.
type hold uint8

const (
	held    hold = iota // or there is none
	taken               // by candidates with the witness
	unasked             // the table of the witness has just appeared
)

func (c *Client) guardsWitness() bool { return c.cfg.Witness != "" && c.hasWitness.Load() }

// holdWitness returns the statements that follow the one of a grant or a renewal.
func (c *Client) holdWitness(lease int64, version string) []statement {
	if !c.guardsWitness() {
		return nil
	}
	return []statement{bind(sqlHold, lease, text(c.cfg.Witness), text(version)), bind(sqlTaken, nil, text(c.cfg.Witness))}
}

// witnessIn reads the answer to such a request.
func (c *Client) witnessIn(a answer) hold {
	switch {
	case c.cfg.Witness == "" || !a.hasWitness:
	case len(a.rows) == 1:
		return unasked
	case len(a.rows[2]) > 0:
		return taken
	}
	return held
}

// closeWitness returns the statements that follow those of a revocation.
func (c *Client) closeWitness() []statement {
	if !c.guardsWitness() {
		return nil
	}
	return []statement{bind(sqlClose, nil, text(c.cfg.Witness))}
}

// waitOutWitness returns the row once it may be taken. If there is none, it returns the zero value.
func (c *Client) waitOutWitness(ctx context.Context) (witnessRow, error) {
	defer c.troubles.setWait("")
	for move := (table.Move{}); c.cfg.Witness != ""; {
		rows, err := c.readWitnesses(ctx, c.cfg.Witness)
		r, exists := rows[c.cfg.Witness]
		wait := time.Duration(move.Wait(c.now(), r.version, &r.roster))
		if !exists || wait == 0 {
			return r, err
		}
		c.troubles.setWait(fmt.Sprintf("candidates with the witness %q may still have a master; "+
			"this one begins once they have all stopped", c.cfg.Witness))
		if !sleep.For(ctx, min(wait, witnessEvery)) {
			return r, ctx.Err()
		}
	}
	return witnessRow{}, nil
}

// readWitnesses returns the row with a name. Without a name, it makes one attempt to read all rows.
func (c *Client) readWitnesses(ctx context.Context, name string) (map[string]witnessRow, error) {
	a, err := c.call(ctx, request{kind: read, optional: name == "", statements: func() []statement {
		if !c.hasWitness.Load() {
			return nil
		}
		return []statement{bind(sqlWitnesses, nil, text(name))}
	}})
	if err != nil || !a.hasWitness {
		return nil, err
	} else if len(a.rows) == 0 {
		return c.readWitnesses(ctx, name)
	}
	rows := map[string]witnessRow{}
	for _, fields := range a.rows[0] {
		r := witnessRow{version: string(fields[1])}
		sound := json.Unmarshal(fields[2], &r.roster) == nil && r.roster.Valid() && row(fields).isTrue(3)
		if r.roster.Epoch != roster.StoreEpoch {
			if r.floor = r.roster.StrayRevision() + table.RevisionMargin; !sound {
				r.roster = roster.Roster{}
			}
		}
		rows[string(fields[0])] = r
	}
	return rows, nil
}

// warnOfWitnesses warns if the schema has a cluster with a witness, and this client holds no row. The team may have
// dropped the name of its witness too early.
func (c *Client) warnOfWitnesses() {
	var rows map[string]witnessRow
	for wait := witnessEvery; sleep.For(c.ctx, wait); wait = min(2*wait, DefaultTTL) {
		if !c.hasWitness.Load() {
			continue
		}
		before := rows
		rows, _ = c.readWitnesses(c.ctx, "") // other requests report a failure
		if _, holds := rows[c.cfg.Witness]; holds {
			return
		}
		for name, r := range rows {
			if r.isCluster() && before[name].isCluster() && r.roster.Serial != before[name].roster.Serial {
				c.cfg.Log.Warn("candidates with a witness run in this schema; if they belong to this application, "+
					"it has two masters until witness_name or --witness-name names their row", "witness_name", name)
				return
			}
		}
	}
}

func (r witnessRow) isCluster() bool { return r.roster.Epoch > roster.StoreEpoch && !r.roster.Closed }
