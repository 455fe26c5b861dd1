package postgres

// The statements. They contain no text of a user.
const (
	// sqlYield precedes a change of the table itself. pg_restore fails if it finds what it is about to create.
	sqlYield = `do $$ begin
		if exists (select from pg_stat_activity where datname = current_database() and application_name = 'pg_restore')
		then raise 'the table $TABLE is not usable until pg_restore has ended'; end if; end $$`
	// sqlHide follows the creation of a table. By default, Supabase serves each new table to these two roles over HTTP.
	sqlHide = `do $$ declare r name; begin
		for r in select rolname from pg_roles where rolname in ('anon', 'authenticated')
		loop execute format('revoke all on $TABLE from %I', r); end loop; end $$`
)
