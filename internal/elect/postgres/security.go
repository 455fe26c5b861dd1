package postgres

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"os"
	"regexp"
	"slices"
	"strings"
)

// securityParameters are those about security that are followed, by their folded names.
var securityParameters = map[string]string{
	"sslmode": "sslmode", "sslrootcert": "sslrootcert", "sslca": "sslrootcert", "sslcert": "sslcert",
	"sslkey": "sslkey", "sslpassword": "sslpassword", "sslcertmode": "sslcertmode", "sslsni": "sslsni",
	"sslnegotiation": "sslnegotiation", "channelbinding": "channel_binding", "requireauth": "require_auth",
	"ssl": "ssl", "requiressl": "requiressl", "sslaccept": "sslaccept", "sslfactory": "sslfactory",
	"sslminprotocolversion": tlsMin,
}

// tlsMin is a parameter of libpq that package pgconn lacks.
const tlsMin = "ssl_min_protocol_version"

var (
	// aboutSecurity matches the folded name of any parameter that may ask for more security.
	aboutSecurity = regexp.MustCompile(
		`ssl|tls|gss|cert|crl|^ca(file|path)?$|verif|crypt|secur|trust|auth|requirepeer|checkhostname|socketfactory`)
	// asksNothing matches such a name and its value, if ignoring it takes no protection away.
	asksNothing = regexp.MustCompile(`^(?i)(\w+=|gssencmode=(disable|allow|prefer)|trustservercertificate=true|` +
		`\w*rejectunauthorized=false|(sslcompression|sslmaxprotocolversion|gsslib|gssdelegation|\w+timeout)=.*)$`)
)

// unfollowedVariables are libpq's variables about security that have no counterpart here.
var unfollowedVariables = []string{"PGGSSENCMODE", "PGREQUIREPEER", "PGSSLCRL", "PGSSLCRLDIR"}

// sslModes are the values of sslmode, from the weakest.
var sslModes = []string{"disable", "allow", "prefer", "require", "verify-ca", "verify-full"}

// leastModes has the values of other parameters in lower case, and the sslmode that each asks for at least.
var leastModes = map[string]map[string]string{
	"requiressl": {"1": "require", "0": ""},
	"sslaccept":  {"strict": "verify-full", "accept_invalid_certs": ""},
	"sslfactory": {
		nonValidating: "", "org.postgresql.ssl.libpqfactory": "", "org.postgresql.ssl.defaultjavasslfactory": "verify-ca",
	},
	tlsMin: {"tlsv1": "", "tlsv1.1": "", "tlsv1.2": "", "tlsv1.3": ""},
}

const nonValidating = "org.postgresql.ssl.nonvalidatingfactory"

// checkUnfollowed returns an error if a parameter or variable that has no effect may ask for more security.
func checkUnfollowed(shown, name, value string) error {
	if name = fold(name); aboutSecurity.MatchString(name) && !asksNothing.MatchString(name+"="+value) {
		return fmt.Errorf("%s may ask for a protection that Veche does not have; remove it, "+
			"and use sslmode, sslrootcert, sslcert and sslkey", shown)
	}
	return nil
}

// resolveSecurity expresses the parameters of other libraries in those of package pgconn. For verifies, see resolveSSL.
func (s settings) resolveSecurity(verifies bool) error {
	for _, variable := range unfollowedVariables {
		if err := checkUnfollowed("the variable "+variable, variable[len("PG"):], os.Getenv(variable)); err != nil {
			return err
		}
	}
	if s["sslaccept"] != "" && s["sslkey"] == "" && s["sslrootcert"] == "" { // Prisma's sslcert is the authority's
		s["sslrootcert"], s["sslcert"] = s["sslcert"], ""
	}
	if err := s.resolveSSL(verifies); err != nil {
		return err
	}
	if s.mode() == "" && (s["sslrootcert"] != "" || os.Getenv("PGREQUIRESSL") == "1") {
		s["sslmode"] = "require"
	}
	s[tlsMin] = cmp.Or(s[tlsMin], os.Getenv("PGSSLMINPROTOCOLVERSION"))
	maps.DeleteFunc(s, func(_, value string) bool { return value == "" })
	for _, name := range slices.Sorted(maps.Keys(leastModes)) {
		switch least, valid := leastModes[name][strings.ToLower(s[name])]; {
		case !valid && s[name] != "":
			return fmt.Errorf("the value of %s is not supported; it can be %s", name,
				strings.Join(slices.Sorted(maps.Keys(leastModes[name])), ", "))
		case least != "" && s["sslmode"] == "disable":
			return fmt.Errorf("the URL is ambiguous, since it turns TLS off and has %s; keep one", name)
		case slices.Index(sslModes, least) > slices.Index(sslModes, s.mode()):
			s["sslmode"] = least
		}
	}
	return nil
}

// mode returns the sslmode of the URL or the environment, or "".
func (s settings) mode() string { return cmp.Or(s["sslmode"], os.Getenv("PGSSLMODE")) }

// resolveSSL replaces ssl by sslmode. In libpq, ssl=true only encrypts. In JDBC and Ecto it also verifies.
func (s settings) resolveSSL(verifies bool) error {
	if s["sslmode"] = strings.ReplaceAll(strings.ToLower(s["sslmode"]), "_", "-"); s["sslmode"] == "no-verify" {
		s["sslmode"] = "require"
	}
	mode, ssl := s["sslmode"], strings.ToLower(s["ssl"])
	delete(s, "ssl")
	switch ssl {
	case "":
		return nil
	case "true", "1":
		if ssl = "require"; verifies && mode == "" {
			ssl = "verify-full"
		}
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
