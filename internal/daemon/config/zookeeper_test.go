package config

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"veche/internal/dev/testenv"
	"veche/internal/dev/testpki"
	"veche/internal/sys/secure"
	"veche/internal/sys/secure/securetest"
)

// Goal: a port for ZooKeeper's clients is open to other machines only if it has TLS and keeps strangers out, or with the opt-out.
// Settings of logins that cannot work are refused, and what a JAAS file has in vain is logged.
func TestZooKeeperSettings_RefusedOrNoted(t *testing.T) {
	ca, dir := testpki.New(t, testpki.Cfssl), t.TempDir()
	p := ca.Issue("n1", testpki.Both)
	for name, text := range map[string]string{
		"good": "Server { org.apache.zookeeper.server.auth.DigestLoginModule required user_ann=\"hush\"; };\nClient { a required password=\"hush\"; };",
		"bad":  "Server {\n com.sun.security.auth.module.Krb5LoginModule required; };",
	} {
		testenv.Check(t, os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600))
	}
	fill := strings.NewReplacer("KEYS", "--cert-file="+p.Cert+" --key-file="+p.Key, "CA", "--trusted-ca-file="+ca.File, "OWN", "--tls="+securetest.New(t).Dir(secure.Member, "n1"),
		"SUPER", "--zookeeper-super-digest=root:"+strings.Repeat("A", 43)+"=",
		"PLAIN", "--listen-zookeeper", "TLS", "--listen-zookeeper-tls", "JAAS", "--zookeeper-jaas="+dir, "REQUIRE", "--zookeeper-require-auth")
	for args, want := range map[string]string{
		"PLAIN=10.0.0.1:1 --insecure-i-understand":      "",
		"PLAIN=10.0.0.1:1 JAAS/good REQUIRE":            "pass --insecure-i-understand",
		"OWN PLAIN=10.0.0.1:1 TLS=10.0.0.1:2 REQUIRE":   "has no TLS: use --listen-zookeeper-tls, or listen",
		"OWN PLAIN=127.0.0.1:1 TLS=10.0.0.1:2 REQUIRE":  "",
		"OWN TLS=127.0.0.1:1":                           "",
		"OWN TLS=10.0.0.1:1":                            "serves clients without a certificate",
		"KEYS TLS=10.0.0.1:1 JAAS/good":                 "serves clients without a certificate",
		"KEYS TLS=10.0.0.1:1 JAAS/good REQUIRE":         "",
		"KEYS CA TLS=10.0.0.1:1":                        "",
		"KEYS CA PLAIN=10.0.0.1:1":                      "has no TLS",
		"TLS=127.0.0.1:1":                               "this server has no keys",
		"OWN TLS=http://127.0.0.1:1":                    "asks for no TLS",
		"OWN PLAIN=https://127.0.0.1:1":                 "name that address with --listen-zookeeper-tls",
		"OWN PLAIN=127.0.0.1:1 TLS=127.0.0.1:1":         "the same port",
		"KEYS TLS=127.0.0.1:1 REQUIRE":                  "would refuse every client",
		"OWN PLAIN=127.0.0.1:1 REQUIRE":                 "would refuse every client",
		"JAAS/bad":                                      "bad: line 2: the section Server uses Kerberos",
		"--zookeeper-digest-algorithm=MD2":              "must be one of [SHA-1",
		"--zookeeper-digest-algorithm=sha3-256":         "",
		"SUPER":                                         "but --zookeeper-digest-algorithm is SHA-1",
		"SUPER --zookeeper-digest-algorithm=SHA-256":    "",
		"--zookeeper-session-timeout=10s":               "like 4s-40s",
		"--zookeeper-session-timeout=a-9s":              "like 4s",
		"--zookeeper-session-timeout=4s-b":              "like 40s",
		"JAAS/missing":                                  "missing: no such file",
		"JAAS":                                          "is a directory",
		"JAAS/good --zookeeper-super-sasl=ann,bob":      `"bob", who is no user`,
		"--zookeeper-super-x509=admin":                  "must be a subject like",
		"--zookeeper-super-x509=CN=admin,·O=p":          "no space around",
		"--zookeeper-super-x509=CN·=·admin":             "no space around",
		`--zookeeper-super-x509=CN=a·b,O=Acme\,·Inc.`:   "",
		"JAAS/good --zookeeper-super-x509=CN=admin,O=p": "",
	} {
		words := strings.Fields("--name=n1 " + fill.Replace(args))
		for i := range words {
			words[i] = strings.ReplaceAll(words[i], "·", " ")
		}
		cfg, err := read(&Config{}, words, nil)
		switch {
		case (err == nil) != (want == "") || err != nil && !strings.Contains(err.Error(), want):
			t.Errorf("%s: got %v, want %q", args, err, want)
		case err == nil && strings.Contains(args, "JAAS"):
			if notes := noted(cfg); !strings.Contains(notes, "line 2: the section") || strings.Contains(notes, "hush") || cfg.ZooKeeper.For(nil, nil).Users["ann"] != "hush" {
				t.Errorf("%s: the notes are %s", args, notes)
			}
		}
	}
}
