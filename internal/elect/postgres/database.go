package postgres

import (
	"cmp"
	"crypto/tls"
	"errors"
	"fmt"
	"maps"
	"net"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/jackc/pgx/v5/pgconn"
)

// searchPathOption matches the search path in the parameter options.
var searchPathOption = regexp.MustCompile(`(?i)(?:^|\s)(?:-c\s*|--)search[_-]path=((?:\\.|\S)+)`)

// A Database is where the table is, and how to connect there.
type Database struct {
	// Ignored has the names of the URL's parameters that are for other libraries, such as pool_size.
	Ignored []string

	settings     *settings // a pointer, so that printing a Database shows no password
	where        string
	schema, user string
	sslVerifies  bool // the certificate is verified because of ssl=true
}

// Parse reads a URL, or libpq's keywords and values. As in libpq, the PG* variables fill in what it lacks.
// An error repeats no password.
func Parse(text string) (*Database, error) {
	d, err := parseURL(text)
	if err != nil {
		return nil, err
	}
	config, err := d.config()
	if err != nil {
		return nil, err
	}
	if d.schema, err = schemaOf(*d.settings, config.RuntimeParams["options"]); err != nil {
		return nil, err
	}
	d.user = config.User
	d.where = "postgres://" + strings.Join(addresses(config), ",") + "/" + cmp.Or(config.Database, config.User)
	if d.schema != "public" {
		d.where += "?schema=" + d.schema
	}
	return d, nil
}

// String returns the hosts, the database and the schema.
func (d *Database) String() string { return d.where }

// config returns the settings of a connection.
func (d *Database) config() (*pgconn.Config, error) {
	s, text, escape := *d.settings, "", strings.NewReplacer(`\`, `\\`, `'`, `\'`)
	for _, name := range slices.Sorted(maps.Keys(s)) {
		if name != "schema" && name != "search_path" && leastModes[name] == nil {
			text += name + "='" + escape.Replace(s[name]) + "' "
		}
	}
	config, err := pgconn.ParseConfig(text)
	if e, ok := errors.AsType[*pgconn.ParseConfigError](err); ok {
		e.ConnString = ""
		return nil, errors.New(strings.TrimPrefix(e.Error(), "cannot parse ``: "))
	} else if err != nil {
		return nil, err
	}
	for _, f := range append(config.Fallbacks, &pgconn.FallbackConfig{TLSConfig: config.TLSConfig}) {
		if f.TLSConfig != nil && strings.EqualFold(s[tlsMin], "TLSv1.3") { // Go's default is 1.2
			f.TLSConfig.MinVersion = tls.VersionTLS13
		}
	}
	config.RuntimeParams["client_encoding"] = "UTF8"
	config.RuntimeParams["application_name"] = cmp.Or(config.RuntimeParams["application_name"], "veche")
	return config, nil
}

// schemaOf returns the schema of the table. The search path of a role or a session does not count, since candidates
// that find different tables elect a master each. For that reason, $user in a path is passed over.
func schemaOf(s settings, options string) (string, error) {
	path := s["search_path"]
	for _, m := range searchPathOption.FindAllStringSubmatch(options, -1) {
		path = cmp.Or(s["search_path"], backslashed.ReplaceAllString(m[1], "$1"))
	}
	var first string
	for first = range strings.SplitSeq(path, ",") {
		if first = strings.TrimSpace(first); strings.HasPrefix(first, `"`) {
			first = strings.Trim(first, `"`)
		} else {
			first = strings.ToLower(first)
		}
		if first != "$user" {
			break
		}
	}
	schema := cmp.Or(s["schema"], first, "public")
	switch {
	case schema == "$user":
		return "", errors.New("the URL is ambiguous, since its search_path depends on the user; add schema=NAME")
	case strings.Contains(schema, "?") && strings.Contains(schema, "="):
		return "", errors.New("a parameter has become a part of the schema; " + separators)
	case len(schema) > schemaMax || strings.HasPrefix(schema, "pg_"):
		return "", fmt.Errorf("the name of the schema must have at most %d bytes, and not begin with pg_", schemaMax)
	}
	return schema, nil
}

// addresses returns the hosts and sockets that are tried, with their ports.
func addresses(config *pgconn.Config) (all []string) {
	for _, host := range eachHost(config) {
		all = append(all, net.JoinHostPort(host.Host, strconv.Itoa(int(host.Port))))
	}
	return all
}
