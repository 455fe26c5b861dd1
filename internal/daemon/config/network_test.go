package config

import (
	"strings"
	"testing"

	"veche/internal/dev/testpki"
	"veche/internal/sys/secure"
	"veche/internal/sys/secure/securetest"
)

// Goal: a setting of TLS that could not do what it says is refused with its cause; with etcd's
// defaults, an open port is a warning.
func TestNetworkSettings_RefusedOrWarnedOf(t *testing.T) {
	ca := testpki.New(t, testpki.Cfssl)
	p, other := ca.Issue("n1", testpki.Both), ca.Issue("n2", testpki.Both)
	fill := strings.NewReplacer("KEYS", "--cert-file="+p.Cert+" --key-file="+p.Key, "PEER", "--peer-cert-file="+p.Cert+" --peer-key-file="+p.Key,
		"CERT", p.Cert, "OTHER", other.Key, "CA", ca.File, "OWN", securetest.New(t).Dir(secure.Member, "n1"))
	for _, c := range []struct {
		args, want string
		warning    bool // with etcd's defaults
	}{
		{"--client-cert-auth", "--client-cert-auth has no effect without TLS", false},
		{"--peer-trusted-ca-file=CA", "--peer-cert-file and --peer-key-file", false},
		{"KEYS --client-cert-auth --trusted-ca-file=CA --listen-client-urls=http://127.0.0.1:1", "has no https:// address", false},
		{"KEYS --trusted-ca-file=CA --listen-client-urls=http://10.0.0.1:1", "--trusted-ca-file has no effect", false},
		{"PEER --peer-client-cert-auth --peer-trusted-ca-file=CA --listen-peer-urls=http://10.0.0.1:1", "--peer-client-cert-auth has no effect", false},
		{"PEER --peer-trusted-ca-file=CA --listen-peer-urls=http://10.0.0.1:1", "has no TLS", true},
		{"--tls=OWN --listen-client=https://127.0.0.1:1,http://10.0.0.1:2", "tokens would travel", false},
		{"--tls=OWN --listen-client-http-urls=http://10.0.0.1:2", "tokens would travel", false},
		{"PEER --peer-cert-allowed-cn=n1", "unless certificates are required", false},
		{"KEYS --client-crl-file=CA", "unless certificates are required", false},
		{"KEYS --trusted-ca-file=CA --client-crl-file=CA", "ca.crt: the CERTIFICATE at line 1 has no effect", false},
		{"KEYS --trusted-ca-file=CA --client-crl-file=missing", "missing: no such file", false},
		{"KEYS --trusted-ca-file=OTHER", "there is no certificate", false},
		{"--cert-file=CERT", "need each other", false},
		{"--cert-file=CERT --key-file=OTHER", "does not match", false},
		{"--peer-auto-tls --peer-trusted-ca-file=CA", "would keep out all members", false},
		{"--auto-tls --self-signed-cert-validity=0", "must be 1 to", false},
		{"--tls=OWN --client-cert-auth", "use one kind", false},
		{"--tls=OWN --listen-peer=https://127.0.0.1:1,http://127.0.0.1:2", "members must show their certificates", false},
		{"KEYS --listen-peer-urls=https://127.0.0.1:1", "--peer-cert-file", false},
		{"--cipher-suites=AES", `"AES", which is unknown`, false},
		{"--cipher-suites=TLS_ECDHE_RSA_WITH_CHACHA20_POLY1305 --tls-min-version=TLS1.3", "excludes", false},
		{"--tls-max-version=TLS1.2 --tls-min-version=TLS1.3", "is below", false},
		{"--listen-client=unix://a --listen-peer=unix://a", "the same port", false},
		{"--cors=ui.example", "web sites like", false},
		{"KEYS --listen-client=https://127.0.0.1:1,http://10.0.0.1:2", "has no TLS", true},
		{"PEER --listen-peer=https://10.0.0.1:1", "asks for no certificate", true},
	} {
		args := strings.Fields("--name=n1 " + fill.Replace(c.args))
		if _, err := read(&Config{}, args, nil); err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%s: got %v, want %q", c.args, err, c.want)
		}
		if cfg, err := read(&Config{AsEtcd: true}, args, nil); (err == nil) != c.warning || c.warning && !strings.Contains(noted(cfg), c.want) {
			t.Errorf("%s, as etcd: %v", c.args, err)
		}
	}
}
