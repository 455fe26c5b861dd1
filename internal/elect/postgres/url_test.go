package postgres

import (
	"fmt"
	"os"
	"strings"
	"testing"

	"veche/internal/dev/child"
)

// withoutVariables hides the PG* variables and the files of whoever runs the test.
func withoutVariables(t *testing.T) {
	t.Setenv("HOME", t.TempDir())
	for _, v := range os.Environ() {
		if name, _, _ := strings.Cut(v, "="); strings.HasPrefix(name, "PG") {
			t.Setenv(name, "")
			os.Unsetenv(name)
		}
	}
}

// describe returns where a URL leads, as whom, and whether the first and the last attempt have TLS.
func describe(t *testing.T, url string) string {
	t.Helper()
	db, err := Parse(url)
	if err != nil || !IsURL(url) {
		t.Fatalf("%s: %v", url, err)
	}
	config, err := db.config()
	if err != nil {
		t.Fatal(err)
	}
	mode := "prefer"
	switch last := len(config.Fallbacks) - 1; {
	case config.TLSConfig == nil:
		mode = "plain"
	case !config.TLSConfig.InsecureSkipVerify:
		mode = "verify"
	case last < 0 || config.Fallbacks[last].TLSConfig != nil:
		mode = "require"
	}
	return fmt.Sprint(strings.TrimPrefix(db.String(), "postgres://"), " ", config.User, ":", config.Password, " ", mode,
		" ", db.Ignored)
}

// Goal: the URLs of libpq, Ecto, Django, SQLAlchemy, Rails, JDBC and Prisma lead where they do there.
func TestParse_TakesWhatTeamsHave(t *testing.T) {
	withoutVariables(t)
	for _, c := range [][2]string{
		{"postgres://u:p@db/app", "db:5432/app u:p prefer []"},
		{" PostgreSQL://u@db:6432/app/\n", "db:6432/app u: prefer []"},
		{`"postgres://u:p@db/app?sslmode=disable"`, "db:5432/app u:p plain []"},
		{"'postgres://u:p@db/app'\r", "db:5432/app u:p prefer []"},
		{`"host=db user=u password='a b'"`, "db:5432/u u:a b prefer []"},
		{"postgres://u@db", "db:5432/u u: prefer []"},
		{"ecto://u:p@db/app?ssl=true&pool_size=10&timeout=15", "db:5432/app u:p verify [pool_size timeout]"},
		{"ECTO://u:p@db/app?ssl=true&sslmode=require", "db:5432/app u:p require []"},
		{"postgres://u:p@db/app?ssl=true", "db:5432/app u:p require []"},
		{"psql://u:p@db/app", "db:5432/app u:p prefer []"},
		{"ecto://u:p@db/app?ssl=false", "db:5432/app u:p plain []"},
		{"ecto://u:p@db/app?ssl=true&sslmode=verify-full", "db:5432/app u:p verify []"},
		{"postgres://u:p@db/app?sslmode=no-verify&", "db:5432/app u:p require []"},
		{"postgresql+asyncpg://u:p@db/app?ssl=require", "db:5432/app u:p require []"},
		{"postgis://u%40azure:a%40%2F%3F%23%25+:'%5C%20@db/a%20b", `db:5432/a b u@azure:a@/?#%+:'\  prefer []`},
		{"postgres://db/app?user=u@azure&password=a%26b=c", "db:5432/app u@azure:a&b=c prefer []"},
		{"postgres://u@[fdaa::3]:5433/app", "[fdaa::3]:5433/app u: prefer []"},
		{"postgres://u@[fe80::1%25eth0]/app", "[fe80::1%eth0]:5432/app u: prefer []"},
		{"postgres://u@a:1,b,[::1]:3/app?target_session_attrs=any",
			"a:1,b:5432,[::1]:3/app u: prefer [target_session_attrs]"},
		{"postgres://u@/app?host=a,b&port=1,2", "a:1,b:2/app u: prefer []"},
		{"postgres://u@/app?host=a:1&host=b:2", "a:1,b:2/app u: prefer []"},
		{"postgres://u@%2Frun%2Fpg/app", "/run/pg:5432/app u: plain []"},
		{"postgres://u@/app?host=/run/pg&port=5433", "/run/pg:5433/app u: plain []"},
		{"ecto://u@localhost/app?socket_dir=/run/pg", "/run/pg:5432/app u: plain []"},
		{"postgres://u@/app?host=/cloudsql/p:r:i", "[/cloudsql/p:r:i]:5432/app u: plain []"},
		{"postgres://u@db/app?schema=public&pgbouncer=true", "db:5432/app u: prefer [pgbouncer]"},
		{"postgres://u@db/app?schema=Shop", "db:5432/app?schema=Shop u: prefer []"},
		{"postgres://u@db/app?currentSchema=Shop,public", "db:5432/app?schema=shop u: prefer []"},
		{"postgres://u@db/app?options=-c+search_path%3D%22Shop%22,public", "db:5432/app?schema=Shop u: prefer []"},
		{"postgres://u@db/app?options=--search_path=$user&schema=s", "db:5432/app?schema=s u: prefer []"},
		{`postgres://u@db/app?search_path="$user",public`, "db:5432/app u: prefer []"},
		{`postgres://u@db/app?options=-csearch_path%3D"$user",\%20s`, "db:5432/app?schema=s u: prefer []"},

		{"postgres://u:p@//cloudsql/p:r:i/app", "[/cloudsql/p:r:i]:5432/app u:p plain []"},
		{"postgres://u:p@/cloudsql/p:r:i/app", "[/cloudsql/p:r:i]:5432/app u:p plain []"},
		{"postgres:////run/pg/app?user=u", "/run/pg:5432/app u: plain []"},
		{"postgres://u@db/a/b", "db:5432/a/b u: prefer []"},
		{"postgresql+pg8000://u@/app?unix_sock=/cloudsql/p:r:i/.s.PGSQL.5433", "[/cloudsql/p:r:i]:5433/app u: plain []"},
		{"ecto://u@localhost/app?socket=%2Frun%2F.s.PGSQL.1", "/run:1/app u: plain []"},

		{"jdbc:postgresql://a:1,b:2/app?user=u&password=a+b%2B&sslmode=require", "a:1,b:2/app u:a b+ require []"},
		{"jdbc:postgresql:app?user=u&socketTimeout=1", "localhost:5432/app u: prefer [socketTimeout]"},
		{"host=a,b port=1,2 dbname=app user=u connect_timeout=9", "a:1,b:2/app u: prefer [connect_timeout]"},
		{`host = db user=u password='a \'\\&#%+@' dbname=a\ b sslmode=`, `db:5432/a b u:a '\&#%+@ prefer []`},
		{"host=/run/pg user=u options='-c search_path=s'", "/run/pg:5432/u?schema=s u: plain []"},

		{"postgres://u@db/app?sslaccept=strict", "db:5432/app u: verify []"},
		{"postgres://u@db/app?sslmode=require&sslaccept=strict", "db:5432/app u: verify []"},
		{"postgres://u@db/app?sslaccept=accept_invalid_certs", "db:5432/app u: prefer []"},
		{"postgres://u@db/app?sslMode=VERIFY_FULL", "db:5432/app u: verify []"},
		{"postgres://u@db/app?ssl%2Dmode=require", "db:5432/app u: require []"},
		{"postgres://u@db/app?requiressl=1&gssencmode=disable", "db:5432/app u: require [gssencmode]"},
		{"jdbc:postgresql://db/app?user=u&ssl=true", "db:5432/app u: verify []"},
		{"jdbc:postgresql://db/app?user=u&ssl=true&sslfactory=org.postgresql.ssl.NonValidatingFactory",
			"db:5432/app u: require []"},

		{"postgres://u@db/app?password=a?schema=b;port=1", "db:5432/app u:a?schema=b;port=1 prefer []"},
		{"postgres://u:a%3Fschema=b@db/app", "db:5432/app u:a?schema=b prefer []"},
		{"host=db user=u password=a?schema=b&ssl=1", "db:5432/u u:a?schema=b&ssl=1 prefer []"},
		{"postgres://u@db/app?pool_size=1?timeout=2", "db:5432/app u: prefer [pool_size]"},
		{"postgres://u@db/app?application_name=web,host=a%20port=1", "db:5432/app u: prefer []"},
		{"postgres://u@db/app?options=endpoint%3Dep-1%20-c%20search_path%3Ds", "db:5432/app?schema=s u: prefer []"},
		{"postgres://u@db/app?schema_search_path=a&ApplicationName=b",
			"db:5432/app u: prefer [schema_search_path ApplicationName]"},

		{"postgres://u@db/app?a=1&password=p&tail=2", "db:5432/app u:p prefer [a (one after the password)]"},
		{"postgres://u@db/app?sslpassword=p&tail=", "db:5432/app u: prefer [(one after the password)]"},
		{"host=db user=u password=p tail=2", "db:5432/u u:p prefer [(one after the password)]"},
	} {
		if got := describe(t, c[0]); got != c[1] {
			t.Errorf("%s\n got %s\nwant %s", c[0], got, c[1])
		}
	}
}

// Goal: the variables fill in what a URL lacks, and override nothing.
func TestParse_ReadsTheVariables(t *testing.T) {
	withoutVariables(t)
	for name, value := range map[string]string{
		"PGHOST": "h", "PGPORT": "1", "PGDATABASE": "d", "PGUSER": "v", "PGPASSWORD": "q", "PGSSLMODE": "require",
		"PGOPTIONS": "-csearch_path=s",
	} {
		t.Setenv(name, value)
	}
	for url, want := range map[string]string{
		"postgres://":       "h:1/d?schema=s v:q require []",
		"postgres://db/app": "db:1/app?schema=s v:q require []",
		"postgres://u:p@db:2/app?sslmode=disable&schema=public": "db:2/app u:p plain []",
	} {
		if got := describe(t, url); got != want {
			t.Errorf("%s\n got %s\nwant %s", url, got, want)
		}
	}
}

// Goal: a URL that libraries read differently is refused with the reason, and without any part of its password.
func TestParse_RefusesWhatIsAmbiguous(t *testing.T) {
	withoutVariables(t)
	for url, says := range map[string]string{
		"postgres://u:top@secret@db/app":                         "%40 for @",
		"postgres://u:top/secret@db/app":                         "%2F for /",
		"postgres://u:5432/secret@db/app":                        "%2F for /",
		"postgres://u:top?secret@db/app":                         "%3F for ?",
		"postgres://u:5432?secret=top@db/app":                    "%3F for ?",
		"postgres://u:5432?secret&top@db/app":                    "%3F for ?",
		"postgres://u:5432?secret=top&top@db":                    "%3F for ?",
		"postgres://u:top@secret?top@db/app":                     "%40 for @",
		"postgres://u:top#secret@db/app":                         "%23 for #",
		"postgres://u:top%secret@db/app":                         "%25 for %",
		"postgres://u:top%00secret@db/app":                       "%25 for %",
		"postgres://db/app?password=top&secret":                  "%26 for &",
		"postgres://u:topsecret/app":                             "must have the form",
		"postgres://u:topsecret@::1/app":                         "[::1]:5432",
		"postgres://u:topsecret@db:99999/app":                    "invalid port",
		"postgres://u:topsecret@db/app?dbname=other":             "two values for dbname",
		"postgres://u:topsecret@db/app?host=other":               "two values for host",
		"postgres://u:top@db/app?password=secret":                "two values for password",
		"postgres://u:topsecret@db/app?ssl=true&sslmode=disable": "contradict",
		"postgres://u:topsecret@db/app?ssl=false&sslmode=prefer": "contradict",
		"postgres://u:topsecret@db/app?sslmode=on":               "sslmode is invalid",
		"postgres://u:topsecret@db/app?hostaddr=10.0.0.1":        "hostaddr is not supported",
		"postgres://u:topsecret@db/app?search_path=$user":        "add schema=",
		"postgres://u:topsecret@db/app?schema=pg_temp":           "not begin with pg_",

		"postgres://u:topsecret@db/app?sslmode=verify-ca&sslrootcert=/none": "/none",

		"postgres://u:topsecret@db//run/pg/app":           "two values for host",
		"jdbc:postgresql:///app?cloudSqlInstance=p:r:i":   "cloudSqlInstance is not supported",
		"mysql://u:topsecret@db/app":                      "must begin with",
		"host=db password=top secret":                     "single quotes",
		"host=db password='topsecret":                     "single quotes",
		"Host=db;Password=topsecret":                      "Host is not supported",
		"host=db;password=topsecret":                      "seems to contain a password",
		"user= password=topsecret":                        "seems to contain a password",
		"dbname=postgres://u:topsecret@db/app":            "seems to contain a password",
		"postgres://db/app&password=topsecret":            "seems to contain a password",
		"postgres://db/app?password=top&secretssl=1":      "(one after the password) may ask",
		"postgres://db/app?sslcrl=/crl":                   "sslcrl may ask",
		"postgres://db/app?gssencmode=require":            "gssencmode may ask",
		"postgres://db/app?requirepeer=postgres":          "requirepeer may ask",
		"postgres://db/app?sslidentity=a.p12":             "sslidentity may ask",
		"postgres://db/app?rejectUnauthorized=true":       "rejectUnauthorized may ask",
		"postgres://db/app?sslfactory=com.example.Pinned": "sslfactory is not supported",
		"postgres://db/app?sslaccept=strict&ssl=false":    "turns TLS off",
	} {
		_, err := Parse(url)
		if text := fmt.Sprint(err); !strings.Contains(text, says) {
			t.Errorf("%s: got %q, want %q", url, text, says)
		} else if strings.Contains(text, "top") || strings.Contains(text, "secret") {
			t.Errorf("%s: %q shows the password", url, text)
		}
	}
}

// Goal: a setting that would be lost in another parameter is refused. If it chooses the table, the error says how
// a team stays in place.
func TestParse_SwallowsNoSetting(t *testing.T) {
	withoutVariables(t)
	const url, keywords = "postgres://u:topsecret@db/app?", "host=db password=topsecret "
	for says, texts := range map[string][]string{
		"schema= has become": {
			url + "pgbouncer=true?schema=s", url + "pgbouncer?schema=s", url + "?schema=s", url + "a=1&?schema=s",
			url + "a=1;schema=s", url + "a=1,schema=s", url + "a=1 schema=s", url + "a=1&amp;schema=s", url + "a=schema=s",
			url + `a=1\u0026schema=s`, url + "a=1%26schema%3Ds", url + "a=1?b=2?Schema=s", url + "a=100%?schema=s",
			url + "sslmode=require?schema=s", url + "application_name=web?schema=s", url + "options=-cjit=off?schema=s",
			url + "search_path=a,b?schema=s", "jdbc:postgresql://db/app?a=1?currentSchema=s",
			keywords + "connect_timeout=9?schema=s", keywords + "connect_timeout=9&schema=s",
			keywords + "application_name= schema=s", keywords + "dbname=app?schema=s",
		},
		"options= has become":    {url + "a=1?options=-csearch_path%3Ds"},
		"host= has become":       {url + "a=1?host=/run/pg"},
		"port= has become":       {keywords + "connect_timeout= port=6432"},
		"spelled schema.":        {url + "Schema=s", url + "schema =s", keywords + "SCHEMA=s"},
		"spelled currentSchema.": {url + "currentschema=s", url + "current_schema=s"},
		"spelled search_path.":   {url + "searchPath=s"},
		"spelled dbname.":        {url + "dbName=other"},
	} {
		for _, text := range texts {
			_, err := Parse(text)
			if got := fmt.Sprint(err); !child.HasAll(got, says, "ignored so far", "stop all candidates") ||
				strings.Contains(got, "secret") {
				t.Errorf("%s: got %q, want %q and the advice", text, got, says)
			}
		}
	}
	for text, says := range map[string]string{
		url + "a=1?sslmode=verify-full":             "sslmode= has become",
		url + "application_name=web;ssl=true":       "ssl= has become",
		keywords + "application_name= sslmode=none": "sslmode= has become",
		url + "schema=s?pgbouncer=true":             "a URL has one ?",
	} {
		if _, err := Parse(text); !strings.Contains(fmt.Sprint(err), says) {
			t.Errorf("%s: got %q, want %q", text, err, says)
		}
	}
}

// Goal: libpq's variables that ask for more security are followed or refused.
func TestParse_IgnoresNoVariableAboutSecurity(t *testing.T) {
	withoutVariables(t)
	t.Setenv("PGREQUIRESSL", "1")
	t.Setenv("PGGSSENCMODE", "disable")
	if got := describe(t, "postgres://u@db"); !strings.Contains(got, "require") {
		t.Errorf("PGREQUIRESSL gives %s", got)
	}
	t.Setenv("PGSSLCRL", "/crl")
	if _, err := Parse("postgres://u@db"); !strings.Contains(fmt.Sprint(err), "PGSSLCRL may ask") {
		t.Errorf("PGSSLCRL gives %v", err)
	}
}

// Goal: no way to print a Database shows the password.
func TestDatabase_HidesThePassword(t *testing.T) {
	db, err := Parse("postgres://u:topsecret@db/app?sslpassword=topsecret")
	if err != nil {
		t.Fatal(err)
	}
	if text := fmt.Sprintf("%v %#v %+v", db, db, *db); strings.Contains(text, "topsecret") {
		t.Error(text)
	}
}
