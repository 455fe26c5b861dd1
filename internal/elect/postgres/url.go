package postgres

import (
	"cmp"
	"errors"
	"fmt"
	"net/url"
	"regexp"
	"slices"
	"strings"
)

// scheme matches the beginnings that libpq, Ecto, Django and SQLAlchemy use.
var scheme = regexp.MustCompile(`^(?i)(postgres|postgresql|postgis|pgsql|psql|ecto)(\+\w+)?://`)

// jdbcScheme matches the beginning that Java uses.
var jdbcScheme = regexp.MustCompile(`^(?i)jdbc:postgresql:`)

// hostAndPort matches one host of a list. Either part may be missing.
var hostAndPort = regexp.MustCompile(`^(?:\[([^\]]+)\]|([^:\[\]]*))(?::(\d*))?$`)

// hostWithPort matches one that has a name and a port.
var hostWithPort = regexp.MustCompile(`^[\w.-]+:\d+$`)

// socketFile matches the path of a socket, which has its directory and its port.
var socketFile = regexp.MustCompile(`^(/.*)/\.s\.PGSQL\.(\d+)$`)

// aboutPlace matches the folded names with which other libraries say where the server is.
var aboutPlace = regexp.MustCompile(
	`^((pg)?host(s|name|addr)?|server(name)?|dsn|(unix)?sock(et)?(dir|path)?|cloudsqlinstance)$`)

// swallowed matches a value that has taken in a password, after a wrong separator or as a whole URL.
var swallowed = regexp.MustCompile(`(?i)(password|pwd)\s*=|://.*@`)

// parameters are those that have an effect, besides securityParameters. All but schema and search_path are libpq's.
var parameters = strings.Fields(`host port dbname user password passfile service options application_name
	schema search_path`)

// afterPassword stands for the name of a parameter that may be the rest of a password.
const afterPassword = "(one after the password)"

// aliases are the names that other libraries have for parameters.
var aliases = map[string]string{
	"hostname": "host", "socket_dir": "host", "database": "dbname", "username": "user", "currentSchema": "search_path",
	"unix_sock": "host", "unix_socket": "host", "socket": "host",
}

// errAmbiguous says that libraries disagree on where the password ends.
var errAmbiguous = errors.New("the URL is ambiguous; in a user or a password, write %40 for @, %2F for /, " +
	"%3F for ?, %23 for # and %25 for %")

// settings are the values of a URL, by the names in parameters.
type settings map[string]string

// IsURL reports whether a text is meant to say where a database is.
func IsURL(text string) bool {
	text = unquoted(text)
	return scheme.MatchString(text) || jdbcScheme.MatchString(text) || keywordsBegin.MatchString(text)
}

// unquoted returns a setting without the space around it, and without the quotes that docker run --env-file leaves.
func unquoted(text string) string {
	text = strings.TrimSpace(text)
	if n := len(text); n >= 2 && text[0] == text[n-1] && (text[0] == '"' || text[0] == '\'') {
		return strings.TrimSpace(text[1 : n-1])
	}
	return text
}

// parseURL returns a Database with its settings, and the names of the other parameters. An error repeats no value.
func parseURL(text string) (d *Database, err error) {
	text = unquoted(text)
	jdbc, ecto := jdbcScheme.MatchString(text), strings.HasPrefix(strings.ToLower(text), "ecto")
	switch {
	case jdbc:
		text = urlOfJDBC(text)
	case keywordsBegin.MatchString(text):
		text, err = urlOfKeywords(text)
	case !scheme.MatchString(text):
		err = errors.New("the URL must begin with postgres://")
	}
	if err != nil {
		return nil, err
	}
	s, ignored, err := splitURL(text)
	if err != nil {
		return nil, err
	}
	verifies := ecto || jdbc && !strings.EqualFold(s["sslfactory"], nonValidating)
	d = &Database{Ignored: ignored, settings: &s, sslVerifies: verifies && s["ssl"] != "" && s["sslmode"] == ""}
	return d, s.resolveSecurity(verifies)
}

// urlOfJDBC returns the usual form of a URL of JDBC. There, the host may be left out, and + is a space.
func urlOfJDBC(text string) string {
	rest, hasHost := strings.CutPrefix(jdbcScheme.ReplaceAllString(text, ""), "//")
	if !hasHost {
		rest = "localhost/" + strings.TrimPrefix(rest, "/")
	}
	rest, query, _ := strings.Cut(rest, "?")
	return "postgres://" + rest + "?" + strings.ReplaceAll(query, "+", "%20")
}

// splitURL returns the values in a URL of the usual form, and the names of the parameters that have no effect.
func splitURL(text string) (s settings, ignored []string, err error) {
	rest, query, _ := strings.Cut(scheme.ReplaceAllString(text, ""), "?")
	authority, path, _ := strings.Cut(rest, "/")
	if strings.Count(authority, "@") > 1 || strings.Contains(path, "@") || strings.Contains(text, "#") {
		return nil, nil, errAmbiguous
	}
	var user, password string
	if before, after, has := strings.Cut(authority, "@"); has {
		authority = after
		user, password, _ = strings.Cut(before, ":")
	}
	s = settings{}
	if cmp.Or(s.set("user", user), s.set("password", password)) != nil {
		return nil, nil, errAmbiguous
	}
	if err = s.setHosts(authority); err == nil {
		ignored, err = s.parseQuery(query)
	}
	if err != nil && strings.Contains(query, "@") && user == "" {
		return nil, nil, errAmbiguous
	}
	return s, ignored, cmp.Or(err, s.setPath(strings.TrimSuffix(path, "/")))
}

// setPath records the database. In django-environ, the directory of a socket may precede it.
func (s settings) setPath(path string) error {
	if last := strings.LastIndex(path, "/"); last > 0 && (path[0] == '/' || s["host"] == "") {
		return cmp.Or(s.set("host", "/"+strings.TrimLeft(path[:last], "/")), s.set("dbname", path[last+1:]))
	}
	return s.set("dbname", path)
}

// setHosts records a list of hosts, each of which may have a port.
func (s settings) setHosts(list string) error {
	var hosts, ports []string
	for part := range strings.SplitSeq(list, ",") {
		m := hostAndPort.FindStringSubmatch(part)
		if m == nil {
			return errors.New("a host in the URL must have the form name, name:5432 or [::1]:5432")
		}
		hosts, ports = append(hosts, m[1]+m[2]), append(ports, m[3])
	}
	if strings.Join(ports, "") == "" {
		ports = nil // so that PGPORT applies
	}
	return cmp.Or(s.set("host", strings.Join(hosts, ",")), s.set("port", strings.Join(ports, ",")))
}

// parseQuery adds the parameters of a query, and returns the names of those that have no effect.
func (s settings) parseQuery(query string) (ignored []string, err error) {
	var hosts []string // SQLAlchemy repeats the parameter, with ports
	var standIn string // for the names in errors and in the log
	for pair := range strings.SplitSeq(query, "&") {
		name, value, hasValue := strings.Cut(pair, "=")
		security := securityParameters[fold(name)]
		name = cmp.Or(security, aliases[name], name)
		shown := cmp.Or(standIn, name)
		if strings.Contains(fold(name), "password") {
			standIn = afterPassword
		}
		known := security != "" || slices.Contains(parameters, name)
		switch misread := checkParameter(name, pair, known); {
		case pair == "":
		case !known && strings.Contains(pair, "@"):
			return nil, errAmbiguous
		case misread != nil:
			return nil, misread
		case !hasValue:
			return nil, errors.New("a parameter of the URL has no value; in a password, write %26 for & and %3F for ?")
		case !known && aboutPlace.MatchString(fold(name)):
			return nil, fmt.Errorf("the parameter %s is not supported; name an address or a socket's directory in host", shown)
		case !known:
			ignored, err = append(ignored, shown), checkUnfollowed("the parameter "+shown, name, value)
		case name == "host" && hostWithPort.MatchString(value):
			hosts = append(hosts, value)
		case name == "options":
			err = s.set(name, strings.ReplaceAll(value, "+", " "))
		default:
			err = s.set(name, value)
		}
		if err != nil {
			return nil, err
		}
	}
	return ignored, s.setHosts(strings.Join(hosts, ","))
}

// set records an escaped value, unless it is empty.
func (s settings) set(name, escaped string) error {
	value, err := url.PathUnescape(escaped)
	switch earlier, socket := s[name], socketFile.FindStringSubmatch(value); {
	case err != nil, strings.Contains(value, "\x00"):
		return fmt.Errorf("the value of %s in the URL has a %% that begins no valid escape; write %%25 for it", name)
	case value == "":
	case !strings.HasSuffix(name, "password") && swallowed.MatchString(value):
		return fmt.Errorf("the value of %s seems to contain a password; parameters follow a ?, with & between them, "+
			"and keywords have spaces between them", name)
	case name == "host" && socket != nil:
		return cmp.Or(s.set("host", url.PathEscape(socket[1])), s.set("port", socket[2]))
	case name == "host" && earlier == "localhost" && value[0] == '/': // some libraries need a host beside a socket
		s[name] = value
	case earlier != "" && earlier != value:
		return fmt.Errorf("the URL is ambiguous, since it has two values for %s; keep one", name)
	default:
		s[name] = value
	}
	return nil
}

// fold returns the name of a parameter without escapes, capitals and separators.
func fold(name string) string {
	unescaped, _ := url.QueryUnescape(name) // it is empty after an error
	return strings.NewReplacer("_", "", "-", "", ".", "", " ", "").Replace(strings.ToLower(cmp.Or(unescaped, name)))
}
