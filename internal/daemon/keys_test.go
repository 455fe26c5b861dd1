package daemon

import (
	"path/filepath"
	"strings"
	"testing"

	"veche/internal/daemon/certstore"
	"veche/internal/dev/testenv"
	"veche/internal/sys/secure"
)

// Goal: with keys, a server needs no addresses on its command line, and those that are there
// count. Method: read settings with a certificate for a host, and with one for loopback.
func TestServeConfig_TakesItsAddressFromTheCertificate(t *testing.T) {
	dir := t.TempDir()
	certs(t, dir, "n1=10.0.0.1,db1.example.com", "n2=127.0.0.2")
	for _, c := range []struct{ args, listens, found string }{
		{"--tls " + dir + "/n1", ":2379 :2380 :2381", "db1.example.com:2379 db1.example.com:2380"},
		{"--tls " + dir + "/n1 --initial-cluster n1=10.0.0.1:2380,n3=10.0.0.3:2380", ":2379 :2380 :2381", "db1.example.com:2379 10.0.0.1:2380"},
		{"--tls " + dir + "/n1 --listen-client 10.0.0.1:1 --listen-peer 10.0.0.1:2 --listen-http 10.0.0.1:3", "10.0.0.1:1 10.0.0.1:2 10.0.0.1:3", "10.0.0.1:1 10.0.0.1:2"},
		{"--tls " + dir + "/n1 --join 10.0.0.2:2379 --advertise-peer n1:2380", ":2379 :2380 :2381", "db1.example.com:2379 n1:2380"},
		{"--tls " + dir + "/n2 --listen-client http://10.0.0.1:1 --listen-peer http://10.0.0.1:2 --listen-http http://10.0.0.1:3", "10.0.0.1:1 10.0.0.1:2 http://10.0.0.1:3", "10.0.0.1:1 10.0.0.1:2"},
		{"--tls " + dir + "/n2", "127.0.0.1:2379 127.0.0.1:2380 127.0.0.1:2381", "127.0.0.1:2379 127.0.0.1:2380"},
	} {
		cfg, err := configure(t, strings.Fields(c.args), nil, "")
		if err != nil {
			t.Fatal(c.args, err)
		}
		listens := cfg.ListenClient + " " + cfg.ListenPeer + " " + cfg.ListenHTTP
		if found := cfg.AdvertiseClient + " " + cfg.PeerAddr(""); listens != c.listens || found != c.found {
			t.Errorf("%s: it listens on %s, and others find it at %s", c.args, listens, found)
		}
	}
}

// Goal: what veche found prints starts the same server again, with its keys. Method: read it.
func TestFound_SaysHowToStartAgain(t *testing.T) {
	dir := t.TempDir()
	certs(t, dir, "n1=10.0.0.1")
	keys := filepath.Join(dir, "n1")
	cfg, err := configure(t, []string{"--tls", keys, "--listen-http", "10.0.0.1:80"}, nil, "")
	testenv.Check(t, err)
	for _, want := range []string{"  veche serve --listen-http=10.0.0.1:80 --tls=" + keys + " --data-dir=n1.veche\n", "hello --tls=" + keys + "\n"} {
		if text := cfg.welcome(); !strings.Contains(text, want) {
			t.Errorf("%q is not in %s", want, text)
		}
	}
}

// Goal: a server refuses the keys of a client, which VECHE_TLS may name for commands on the same
// machine, and does not ask for more of them.
func TestServeConfig_RefusesKeysOfClients(t *testing.T) {
	dir := t.TempDir()
	certs(t, dir, "n1=10.0.0.1")
	_, err := configure(t, nil, map[string]string{"VECHE_TLS": filepath.Join(dir, "admin")}, "")
	if err == nil || !strings.Contains(err.Error(), "of operator admin, and not of a server") {
		t.Error(err)
	}
}

// certs makes in dir what veche certs does for some servers, each given as NAME=HOST,HOST.
func certs(t testing.TB, dir string, servers ...string) {
	t.Helper()
	s, err := certstore.Open(dir)
	testenv.Check(t, err)
	testenv.Check(t, s.Found("prod"))
	testenv.Check(t, s.Issue(secure.Identity{Cluster: "prod", Role: secure.Operator, Name: "admin"}, nil))
	for _, server := range servers {
		name, hosts, _ := strings.Cut(server, "=")
		testenv.Check(t, s.Issue(secure.Identity{Cluster: "prod", Role: secure.Member, Name: name}, strings.Split(hosts, ",")))
	}
	testenv.Check(t, s.Share())
}
