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
var scheme = regexp.MustCompile(`^(?i)(postgres|postgresql|postgis|pgsql|ecto)(\+\w+)?://`)

// hostAndPort matches one host of a list. Either part may be missing.
var hostAndPort = regexp.MustCompile(`^(?:\[([^\]]+)\]|([^:\[\]]*))(?::(\d*))?$`)

// hostWithPort matches one that has a name and a port.
var hostWithPort = regexp.MustCompile(`^[\w.-]+:\d+$`)

// parameters are those that have an effect. All but schema, search_path and ssl are libpq's.
var parameters = strings.Fields(`host port dbname user password passfile service options application_name
	sslmode sslrootcert sslcert sslkey sslpassword sslcertmode sslsni sslnegotiation channel_binding require_auth
	schema search_path ssl`)

// aliases are the names that other libraries have for parameters.
var aliases = map[string]string{
	"hostname": "host", "socket_dir": "host", "database": "dbname", "username": "user", "currentSchema": "search_path",
}

// errAmbiguous says that libraries disagree on where the password ends.
var errAmbiguous = errors.New("the URL is ambiguous; in a user or a password, write %40 for @, %2F for /, " +
	"%3F for ?, %23 for # and %25 for %")

// settings are the values of a URL, by the names in parameters.
type settings map[string]string

// IsURL reports whether a text is meant as the URL of a database.
func IsURL(text string) bool { return scheme.MatchString(strings.TrimSpace(text)) }

// parseURL returns the settings, and the names of the other parameters. An error repeats no value.
func parseURL(text string) (s settings, ignored []string, err error) {
	rest, query, _ := strings.Cut(scheme.ReplaceAllString(strings.TrimSpace(text), ""), "?")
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
	if cmp.Or(s.set("user", user), s.set("password", password), s.set("dbname", strings.TrimSuffix(path, "/"))) != nil {
		return nil, nil, errAmbiguous
	}
	if err = s.setHosts(authority); err == nil {
		ignored, err = s.parseQuery(query)
	}
	if err != nil && strings.Contains(query, "@") && user == "" {
		return nil, nil, errAmbiguous
	}
	return s, ignored, cmp.Or(err, s.resolveSSL())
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
	for pair := range strings.SplitSeq(query, "&") {
		name, value, hasValue := strings.Cut(pair, "=")
		if alias, ok := aliases[name]; ok {
			name = alias
		}
		switch known := slices.Contains(parameters, name); {
		case pair == "":
		case !known && strings.Contains(pair, "@"):
			return nil, errAmbiguous
		case !hasValue:
			return nil, errors.New("a parameter of the URL has no value; in a password, write %26 for & and %3F for ?")
		case name == "hostaddr", name == "socket":
			return nil, fmt.Errorf("the parameter %s is not supported; name an address or a socket's directory in host", name)
		case !known:
			ignored = append(ignored, name)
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
	switch earlier := s[name]; {
	case err != nil, strings.Contains(value, "\x00"):
		return fmt.Errorf("the value of %s in the URL has a %% that begins no valid escape; write %%25 for it", name)
	case value == "":
	case name == "host" && earlier == "localhost" && value[0] == '/': // some libraries need a host beside a socket
		s[name] = value
	case earlier != "" && earlier != value:
		return fmt.Errorf("the URL is ambiguous, since it has two values for %s; keep one", name)
	default:
		s[name] = value
	}
	return nil
}

// resolveSSL replaces ssl by sslmode. As in libpq, ssl=true encrypts and verifies nothing.
func (s settings) resolveSSL() error {
	if s["sslmode"] == "no-verify" {
		s["sslmode"] = "require"
	}
	mode, ssl := s["sslmode"], strings.ToLower(s["ssl"])
	delete(s, "ssl")
	switch ssl {
	case "":
		return nil
	case "true", "1":
		ssl = "require"
	case "false", "0":
		ssl = "disable"
	}
	if mode == "" {
		s["sslmode"] = ssl
	} else if mode != ssl && (ssl != "require" || !strings.HasPrefix(mode, "verify-")) {
		return errors.New("the URL is ambiguous, since ssl and sslmode contradict each other; keep sslmode")
	}
	return nil
}
