package zoocfg

import (
	"crypto"
	"errors"
	"maps"
	"slices"
	"strings"

	"veche/internal/daemon/cli"
	"veche/internal/daemon/config"
	"veche/internal/protocols/jaas"
	"veche/internal/protocols/zkauth"
	"veche/internal/state/znode"
)

const (
	jaasFile     = "java.security.auth.login.config"
	digestAlg    = "DigestAuthenticationProvider.digestAlg"
	superDigest  = "DigestAuthenticationProvider.superDigest"
	superSubject = "X509AuthenticationProvider.superUser"
)

func (a *advice) logins() {
	key, schemes := "enforce.auth.schemes", cli.SplitList(a.take("enforce.auth.schemes"))
	enforced := a.isOn("enforce.auth.enabled")
	if a.isOn("sessionRequireClientSASLAuth") {
		key, schemes, enforced = "sessionRequireClientSASLAuth", []string{znode.SchemeSASL}, true
	}
	provesNothing := slices.Contains(schemes, znode.SchemeDigest) || slices.Contains(schemes, znode.SchemeIP)
	a.required = enforced && !provesNothing
	hasJAAS := a.jaas(a.required && (slices.Contains(schemes, znode.SchemeSASL) || !a.certifies))
	if enforced && provesNothing {
		a.say(opens, "enforce.auth.enabled, %s: clients get in without a login. Veche cannot require a digest or an address, of which anybody can have one", key)
	}
	if a.required {
		a.flags = append(a.flags, "--zookeeper-require-auth")
		a.compareSchemes(key, schemes, hasJAAS)
	}
	if a.take(superDigest) != "" {
		a.say(needed, "%s: put its value, which is not shown, into the variable VECHE_ZOOKEEPER_SUPER_DIGEST (--zookeeper-super-digest). Otherwise that user passes no ACL", superDigest)
	}
	switch subject := a.take(superSubject); {
	case subject == "":
	case config.GoodSubject(subject):
		a.flag("zookeeper-super-x509", subject)
	default:
		a.say(differs, "%s: no certificate has a subject in this form, so it is left out of --zookeeper-super-x509", superSubject)
	}
}

// compareSchemes lists how --zookeeper-require-auth differs from requiring one of some schemes.
func (a *advice) compareSchemes(key string, schemes []string, hasJAAS bool) {
	if a.certifies && !slices.Contains(schemes, znode.SchemeX509) {
		a.say(opens, "%s: a client with a certificate gets in without a further login", key)
	}
	if hasJAAS && !slices.Contains(schemes, znode.SchemeSASL) && (a.plain || !a.certifies) {
		a.say(opens, "%s: a login by SASL is enough to get in", key)
	}
	if a.values[superDigest] != "" {
		a.say(opens, "%s: the password of the super digest is enough to get in", key)
	}
	for _, scheme := range schemes {
		if scheme != znode.SchemeSASL && scheme != znode.SchemeX509 {
			a.say(differs, "%s: the scheme %q is not served, so its clients are refused", key, scheme)
		}
	}
}

// jaas translates the users of SASL, and reports whether the flags name a file. If they must, that may be one to be written.
func (a *advice) jaas(must bool) bool {
	path, section := strings.TrimPrefix(a.take(jaasFile), "="), a.take("sasl.serverconfig")
	if path != "" {
		path = a.find(strings.TrimPrefix(path, "file:"))
		if file, err := readJAAS(path, section); err != nil {
			a.say(needed, "%s: %s cannot be used: %v. Logins by SASL fail until --zookeeper-jaas names a file with passwords", jaasFile, path, err)
		} else {
			a.users = file.Users
		}
	}
	switch {
	case a.users != nil:
		a.flag("zookeeper-jaas", path)
	case must:
		a.flag("zookeeper-jaas", "jaas.conf")
		a.say(needed, "clients must log in, so put their names and passwords into jaas.conf. Kerberos is not served")
	}
	var supers []string
	for _, key := range slices.Sorted(maps.Keys(a.left)) {
		if key != "superUser" && !strings.HasPrefix(key, "superUser.") {
			continue
		}
		if name := a.take(key); a.users[name] != "" && slices.Equal(cli.SplitList(name), []string{name}) {
			supers = append(supers, name)
		} else {
			a.say(differs, "%s: %q passes no ACL until it is a user of --zookeeper-jaas, and in --zookeeper-super-sasl", key, name)
		}
	}
	if len(supers) > 0 {
		a.flag("zookeeper-super-sasl", strings.Join(supers, ","))
	}
	return a.users != nil || must
}

func readJAAS(path, section string) (*jaas.File, error) {
	if section != "" && section != "Server" {
		return nil, errors.New("sasl.serverconfig selects another section than Server, which is the one that Veche reads")
	}
	if !isFile(path) {
		return nil, errors.New("there is no such file")
	}
	text, err := readFile(path)
	if err != nil {
		return nil, err
	}
	return jaas.Parse(text)
}

// algorithm returns the hash of the scheme digest that the flags select. Unless the settings tell, that is the one of most nodes.
func (a *advice) algorithm() crypto.Hash {
	name := a.take(digestAlg)
	hash, served := zkauth.Algorithm(name)
	if !served {
		a.say(needed, "%s: %q is not served, so no password matches the digests in ACLs. A super user can set those again", digestAlg, name)
		return 0
	}
	if name == "" {
		for _, h := range zkauth.Algorithms {
			if a.tree.hashSizes[h.Size()] > a.tree.hashSizes[hash.Size()] {
				hash = h
			}
		}
		if hash != crypto.SHA1 {
			a.say(needed, "%s: the flag has a guess from the length of the digests, which fits %s. Check it against ZooKeeper's setting", digestAlg, zkauth.AlgorithmsOf(hash.Size()))
		}
	}
	if hash != crypto.SHA1 {
		a.flag("zookeeper-digest-algorithm", hash)
	}
	return hash
}
