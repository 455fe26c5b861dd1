package postgres

// The statements. They contain no text of a user.
const (
	// sqlServer differs in each physical copy of a database, and after each start of its server.
	sqlServer = `concat((select oid from pg_database where datname = current_database()), '/',
		(extract(epoch from pg_postmaster_start_time()) * 1000000)::bigint)`
	// sqlVersion never repeats, even if a replica with an earlier state takes over.
	// xmin is the lower half of the id of the transaction that has written the row.
	sqlVersion = `concat(xmin, '/', ` + sqlServer + `)`

	// sqlYield precedes a change of the table itself. pg_restore fails if it finds what it is about to create.
	sqlYield = `do $$ begin
		if exists (select from pg_stat_activity where datname = current_database() and application_name = 'pg_restore')
		then raise 'the table $TABLE is not usable until pg_restore has ended'; end if; end $$`
	sqlColumns = `(name text primary key, record jsonb, secret text, written_by bigint, written_on text)`
	// sqlHide follows the creation of a table. By default, Supabase serves each new table to these two roles over HTTP.
	sqlHide = `do $$ declare r name; begin
		for r in select rolname from pg_roles where rolname in ('anon', 'authenticated')
		loop execute format('revoke all on $TABLE from %I', r); end loop; end $$`
)
