//go:build postgres

package postgres_test

import (
	"errors"
	"net/url"
	"os"
	"strings"
	"testing"

	"veche/internal/dev/pgserver"
	"veche/internal/dev/testenv"
	"veche/internal/dev/testpki"
	"veche/internal/elect/postgres"
)

// at returns the application's URL with some hosts.
func at(hosts string) string { return "postgres://app:" + pgserver.Password + "@" + hosts + "/app" }

// Goal: each form of a URL leads to the primary.
func TestConnect_TakesWhatTeamsHave(t *testing.T) {
	s := newServer(t, "listen_addresses='127.0.0.1,::1'")
	open(t, s.URL()).mustConnect()
	const odd = `p@ss/w:r?d#%&+ '\é`
	s.sql("create role odd login in role app password '" + strings.ReplaceAll(odd, "'", "''") + "'")
	silent := testenv.Listen(t).Addr().String() // it accepts, and never answers
	words := strings.NewReplacer("$LOGIN", "app:"+pgserver.Password, "$PASSWORD", pgserver.Password, "$ADDR", s.Addr(),
		"$PORT", s.Port, "$DIR", s.Dir, "$ESCAPED", url.PathEscape(s.Dir), "$REPLICA", s.further(s.Standby).Addr(),
		"$DEAD", testenv.FreeAddr(t), "$SILENT", silent)
	testenv.Check(t, s.WriteFile("pgpass", "*:*:app:app:"+pgserver.Password))
	for name, line := range map[string]string{ // variables, and then the URL
		"Ecto":             "ecto://$LOGIN@$ADDR/app?pool_size=10&ssl=false",
		"SQLAlchemy":       "postgresql+psycopg://$LOGIN@/app?host=$REPLICA&host=$ADDR",
		"IPv6":             "postgresql://$LOGIN@[::1]:$PORT/app",
		"name":             "postgres://$LOGIN@localhost:$PORT/app",
		"replica first":    "postgres://$LOGIN@$REPLICA,$ADDR/app?target_session_attrs=any",
		"dead host first":  "postgres://$LOGIN@$DEAD,$ADDR/app",
		"silent first":     "postgres://$LOGIN@$SILENT,$DEAD,$REPLICA,$ADDR/app",
		"socket":           "postgres://$LOGIN@/app?host=$DIR&port=$PORT",
		"escaped socket":   "postgres://$LOGIN@$ESCAPED:$PORT/app",
		"Ecto's socket":    "ecto://$LOGIN@localhost:$PORT/app?socket_dir=$DIR",
		"django-environ":   "postgres://$LOGIN@/$DIR/app?port=$PORT",
		"pg8000":           "postgresql+pg8000://$LOGIN@/app?unix_sock=$DIR/.s.PGSQL.$PORT",
		"JDBC":             "jdbc:postgresql://$ADDR/app?user=app&password=$PASSWORD&currentSchema=$user,public",
		"escaped password": s.URLOf("odd", odd, "app"),
		"options":          "postgres://$LOGIN@$ADDR/app?options=-c%20search_path%3Dpublic",
		"variables":        "PGHOST=127.0.0.1 PGPORT=$PORT PGUSER=app PGPASSWORD=$PASSWORD PGDATABASE=app postgres://",
		"URL first":        "PGHOST=$DIR/none PGPORT=1 PGUSER=none PGPASSWORD=none PGDATABASE=none " + s.URL(),
		"password file":    "PGPASSFILE=$DIR/pgpass postgres://app@$ADDR/app",
		"wish for replica": "PGTARGETSESSIONATTRS=standby postgres://$LOGIN@$REPLICA,$ADDR/app",
	} {
		t.Run(name, func(t *testing.T) {
			fields := strings.Fields(words.Replace(line))
			for _, variable := range fields[:len(fields)-1] {
				name, value, _ := strings.Cut(variable, "=")
				t.Setenv(name, value)
			}
			open(t, fields[len(fields)-1]).mustConnect()
		})
	}
}

// Goal: sslmode and ssl encrypt and verify as they do in libpq.
func TestConnect_WithTLS(t *testing.T) {
	s := newServer(t)
	open(t, s.URL()+"?ssl=true").mustRefuse("TLS")
	ours, other := testpki.New(t, testpki.Cfssl), testpki.New(t, testpki.Cfssl)
	pair := ours.Issue("db", testpki.Server, "127.0.0.1")
	for name, path := range map[string]string{"data/server.crt": pair.Cert, "data/server.key": pair.Key} {
		text, err := os.ReadFile(path)
		testenv.Check(t, errors.Join(err, s.WriteFile(name, string(text))))
	}
	s.sql("alter system set ssl = on; alter system set ssl_max_protocol_version = 'TLSv1.2'")
	testenv.Check(t, s.Restart())
	open(t, s.URL()+"?ssl=true&ssl_min_protocol_version=TLSv1.3").mustRefuse("protocol version")
	byName, ecto := at("localhost:"+s.Port), strings.Replace(s.URL(), "postgres", "ecto", 1)+"?ssl=true"
	ectoByName := strings.Replace(byName, "postgres", "ecto", 1) + "?ssl=true&sslrootcert=" + ours.File
	for _, x := range []struct{ name, url, encrypted, refusal string }{
		{"default", s.URL(), "t", ""},
		{"ssl", s.URL() + "?ssl=true", "t", ""},
		{"no ssl", s.URL() + "?ssl=false", "f", ""},
		{"disable", s.URL() + "?sslmode=disable", "f", ""},
		{"require", s.URL() + "?sslmode=require&channel_binding=require", "t", ""},
		{"verify-full", s.URL() + "?sslmode=verify-full&sslrootcert=" + ours.File, "t", ""},
		{"verify-ca", byName + "?sslmode=verify-ca&sslrootcert=" + ours.File, "t", ""},
		{"Prisma", s.URL() + "?sslaccept=strict&sslcert=" + ours.File, "t", ""},
		{"Prisma, no authority", s.URL() + "?sslaccept=strict", "", "unknown authority"},
		{"Ecto", ecto, "", "in sslrootcert, or add sslmode=require"},
		{"Ecto, any certificate", ecto + "&sslmode=require", "t", ""},
		{"Ecto, own authority", ecto + "&sslrootcert=" + ours.File, "t", ""},
		{"Ecto, other name", ectoByName, "", "add sslmode=verify-ca"},
		{"Ecto, any name", ectoByName + "&sslmode=verify-ca", "t", ""},
		{"only an authority", s.URL() + "?sslrootcert=" + other.File, "", "unknown authority"},
		{"other name", byName + "?sslmode=verify-full&sslrootcert=" + ours.File, "", "localhost"},
		{"other authority", s.URL() + "?ssl=true&sslmode=verify-ca&sslrootcert=" + other.File, "", "unknown authority"},
	} {
		t.Run(x.name, func(t *testing.T) {
			c := open(t, x.url)
			if x.refusal != "" {
				c.mustRefuse("certificate", x.refusal)
				return
			}
			c.mustConnect()
			s.in(t).await("select ssl from pg_stat_ssl where pid in (select pid"+backends+")", x.encrypted)
		})
	}
}

// Goal: an error names its cause and no password, directly and through PgBouncer. It is a Refusal if it lasts.
func TestConnect_NamesTheCause(t *testing.T) {
	s := newServer(t, "max_connections=6", "superuser_reserved_connections=1")
	replica, pooler, smallPooler := s.further(s.Standby), s.pooler(), s.pooler("max_client_conn=1")
	const wrong = pgserver.Password + "-wrong"
	limited := s.addUser("limited", "public")
	s.sql("alter role limited connection limit 0; create database frozen owner app;" +
		"alter database frozen set default_transaction_read_only = on")
	const password, database, full = "refuses the user or the password", "database does not exist", "server is full"
	for _, x := range []struct {
		name, url, cause string
		sessions         int
	}{
		{"wrong password", s.URLOf("app", wrong, "app"), password, 0},
		{"no password", "postgres://app@" + s.Addr() + "/app", password, 0},
		{"missing user", s.URLOf("none", wrong, "app"), password, 0},
		{"missing database", s.URLOf("app", pgserver.Password, "none"), database, 0},
		{"replica", replica.URL(), "replica", 0},
		{"read-only database", s.URLOf("app", pgserver.Password, "frozen"), "read-only", 0},
		{"no server", at(testenv.FreeAddr(t)), "connection refused", 0},
		{"limit of the role", limited, full, 0},
		{"full server", s.URL(), full, 5},
		{"dead host, wrong password", strings.Replace(at(testenv.FreeAddr(t)+","+s.Addr()), "@", "x@", 1), password, 0},
		{"pooler, wrong password", pooler.URLOf("app", wrong, "app"), password, 0},
		{"pooler, missing database", pooler.URLOf("app", pgserver.Password, "none"), database, 0},
		{"full pooler", smallPooler.URL(), full, 1},
	} {
		t.Run(x.name, func(t *testing.T) {
			s.in(t).await("select count(*) from pg_stat_activity where usename in ('app', 'limited')", "0")
			for range x.sessions {
				connect(t, x.url+"?sslmode=disable")
			}
			err := open(t, x.url).refusal(x.cause)
			if _, lasts := errors.AsType[postgres.Refusal](err); lasts != (x.cause == password || x.cause == database) {
				t.Errorf("%q is a Refusal: %v", err, lasts)
			}
			t.Log(err)
		})
	}
}

// Goal: a password is normalized as in libpq, so it works as it was written.
func TestConnect_NormalizesThePassword(t *testing.T) {
	s := newServer(t)
	s.sql("create role odd login in role app password 'дом№5²'")
	open(t, s.URLOf("odd", "дом№5²", "app")).mustConnect()
	open(t, s.URLOf("odd", "домNo52", "app")).mustConnect()
	open(t, s.URLOf("odd", "дом", "app")).mustRefuse("refuses the user or the password")
}
