package postgres

// The statements. They contain no text of a user.
const (
	// sqlOnPrimary begins each of the others. Otherwise pgpool may send a select to a standby.
	sqlOnPrimary = `/*NO LOAD BALANCE*/ `

	// sqlBegin precedes each other statement, in the same transaction. $1 is the schema. Its settings end with the
	// transaction. Its first result is false on a replica, which may lag.
	//
	// A commit must outlast a crash and a fail-over. A wait for a lock ends before the caller sends another request.
	sqlBegin = `select current_setting('transaction_read_only') = 'off',
		set_config('search_path', quote_ident($1), true), set_config('synchronous_commit', 'on', true),
		set_config('lock_timeout', '900ms', true), set_config('client_min_messages', 'warning', true)`

	// sqlServer differs in each physical copy of a database, and after each start of its server.
	sqlServer = `concat((select oid from pg_database where datname = current_database()), '/',
		(extract(epoch from pg_postmaster_start_time()) * 1000000)::bigint)`
	// sqlVersion never repeats, even if a replica with an earlier state takes over.
	// xmin is the lower half of the id of the transaction that has written the row.
	sqlVersion = `concat(xmin, '/', ` + sqlServer + `)`

	// sqlRead also tells whether sqlWrite has written the row last, and whether it has done so here. $1 is the name.
	sqlRead = `select ` + sqlVersion + `, record, secret,
		written_by % 4294967296 = xmin::text::bigint, written_on = ` + sqlServer + `
		from veche_witness where name = $1`
	// sqlReadDurable logs a lock. So its commit waits until a synchronous standby has all that it has read.
	sqlReadDurable = sqlRead + ` for share`

	// sqlWrite leaves the secret as it is, since a server may log the parameters of a statement.
	sqlWrite       = `update veche_witness set ` + sqlSwap
	sqlWriteSecret = `update veche_witness set secret = nullif($4, ''), ` + sqlSwap
	sqlSwap        = `record = $3, written_by = txid_current(), written_on = ` + sqlServer + `
		where name = $1 and ` + sqlVersion + ` = $2`

	// sqlInsert fails without the primary key. A restore adds that last, after it has loaded a row of the same name.
	sqlInsert = `insert into veche_witness (name, secret) values ($1, nullif($2, '')) on conflict (name) do nothing`

	// sqlYield precedes a change of the table itself. pg_restore fails if it finds what it is about to create.
	sqlYield = `do $$ begin
		if exists (select from pg_stat_activity where datname = current_database() and application_name = 'pg_restore')
		then raise 'the table veche_witness is not usable until pg_restore has ended'; end if; end $$`
	// sqlMend keeps one row of each name, and adds the key that a restore beside release 958ec32f has failed to add.
	// A user who does not own the table can only rename the other rows.
	sqlMend = `do $$ begin lock table veche_witness;
		begin delete from veche_witness where ` + sqlSurplus + `; ` + sqlAddKey + `;
		exception when invalid_table_definition then null; when insufficient_privilege then
			update veche_witness set name = concat('duplicate ', txid_current(), ctid) where ` + sqlSurplus + `;
		end; end $$`
	sqlSurplus = `ctid not in (select distinct on (name) ctid from veche_witness
		order by name, record->'revision' desc nulls last)`
	sqlAddKey = `alter table veche_witness add primary key (name)`

	sqlColumns = `(name text primary key, record jsonb, secret text, written_by bigint, written_on text)`
	sqlCreate  = `create table veche_witness ` + sqlColumns
	// sqlHide follows sqlCreate. By default, Supabase serves each new table to these two roles over HTTP.
	sqlHide = `do $$ declare r name; begin
		for r in select rolname from pg_roles where rolname in ('anon', 'authenticated')
		loop execute format('revoke all on veche_witness from %I', r); end loop; end $$`
)
