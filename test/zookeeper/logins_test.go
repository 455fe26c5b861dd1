//go:build zookeeper && linux

package zookeeper

import (
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/asn1"
	"encoding/hex"
	"fmt"
	"math/rand/v2"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"
	"unicode/utf16"

	"veche/internal/dev/child"
	"veche/internal/dev/testbed"
	"veche/internal/dev/testenv"
	"veche/internal/dev/testpki"
	"veche/internal/local/zktest"
	"veche/internal/protocols/jaas"
	"veche/internal/protocols/zkauth"
)

// logins has the keys and passwords of a server and its clients.
type logins struct {
	ca                  *testpki.Authority
	server, ann, forged testpki.Pair
	users               string
}

const annsSubject = `1.2.840.113549.1.9.1=#1603614062,CN=ann,O=Acme\, Inc.`

func issueForAcme(ca *testpki.Authority, name string, more ...pkix.AttributeTypeAndValue) testpki.Pair {
	return ca.IssueChanged(name, testpki.Client, nil, func(c *x509.Certificate) {
		c.Subject.Organization, c.Subject.ExtraNames = []string{"Acme, Inc."}, more
	})
}

func newLogins(t *testing.T) *logins {
	ca := testpki.New(t, testpki.CertManager)
	email := pkix.AttributeTypeAndValue{Type: asn1.ObjectIdentifier{1, 2, 840, 113549, 1, 9, 1}, Value: asn1.RawValue{Tag: asn1.TagIA5String, Bytes: []byte("a@b")}}
	ann, forged := issueForAcme(ca, "ann", email), issueForAcme(testpki.New(t, testpki.CertManager), "ann", email)
	return &logins{ca, ca.Issue("n1", testpki.Both, "127.0.0.1"), ann, forged, jaasFile(t, `user_bob="süß" user_ivan="пароль"`)}
}

// pemStore returns a key store of ZooKeeper, which knows the format by the name.
func pemStore(t *testing.T, files ...string) string {
	var all []byte
	for _, file := range files {
		all = append(all, must(os.ReadFile(file))...)
	}
	store := filepath.Join(t.TempDir(), "store.pem")
	testenv.Check(t, os.WriteFile(store, all, 0o600))
	return store
}

// startJava starts testdata/Logins.java with a section for each client.
func startJava(bed *testbed.Cluster) *child.Process {
	file, text := filepath.Join(bed.TempDir(), "clients.conf"), ""
	for section, login := range map[string][2]string{
		"ann": {"ann", annsPassword}, "bob": {"bob", "süß"}, "ivan": {"ivan", "пароль"}, "root": {"root", "r"}, "super": {"super", "s"},
		"wrong": {"ann", "wrong"}, "unknown": {"eve", "e"},
	} {
		text += fmt.Sprintf("%s { org.apache.zookeeper.server.auth.DigestLoginModule required username=%q password=%q; };\n", section, login[0], login[1])
	}
	testenv.Check(bed, os.WriteFile(file, []byte(text), 0o600))
	return bed.Spawn(command(append(compileJava(bed.T, "testdata/Logins.java"), file)))
}

// play has Java's client log in at a server that requires that, and checks each answer. It ends with a client of ann, who has the node /ann.
func (l *logins) play(t *testing.T, java *child.Process, plain, secured string) {
	trusted := pemStore(t, l.ca.File)
	fill := strings.NewReplacer("PLAIN", plain, "TLS", secured, "SUBJECT", annsSubject,
		"GOOD", pemStore(t, l.ann.Key, l.ann.Cert)+"|"+trusted, "FORGED", pemStore(t, l.forged.Key, l.forged.Cert)+"|"+trusted)
	for step := range strings.Lines(fill.Replace(`connect|TLS||GOOD
		who → [ip:127.0.0.1, x509:SUBJECT]
		auth|x509|
		create|/certified|auth|
		acl|/certified → [x509:SUBJECT]
		create|/spaced|x509|CN=ann, O=Acme
		get|/spaced → NOAUTH
		create|/invalid|x509|ann → INVALIDACL
		create|/invalid|x509|NAME=ann → INVALIDACL
		create|/invalid|sasl|a@b@c → INVALIDACL
		create|/for-bob|sasl|bob
		get|/for-bob → NOAUTH
		connect|TLS|bob|GOOD
		auth|digest|bob:1
		who → [digest:bob, ip:127.0.0.1, sasl:bob, x509:SUBJECT]
		create|/three|auth|
		acl|/three → [digest:DIGEST, sasl:bob, x509:SUBJECT]
		get|/for-bob
		get|/certified
		connect|TLS||FORGED
		get|/ → CONNECTIONLOSS
		connect|PLAIN|
		auth|digest|bob:1
		get|/ → SESSIONCLOSEDREQUIRESASLAUTH
		connect|PLAIN|wrong
		get|/ → AUTHFAILED
		connect|PLAIN|unknown
		get|/ → AUTHFAILED
		connect|PLAIN|ivan
		get|/for-bob → NOAUTH
		connect|PLAIN|super
		get|/for-bob
		get|/certified → NOAUTH
		connect|PLAIN|root
		who → [ip:127.0.0.1, sasl:root, super:]
		get|/certified
		connect|PLAIN|ann
		create|/ann|auth|
		get|/ann`)) {
		command, want, fails := strings.Cut(strings.TrimSpace(strings.Replace(step, "DIGEST", zkauth.Digest("bob:1"), 1)), " → ")
		if !fails {
			want = "OK"
		}
		if got := ask(java, command); got != want {
			t.Errorf("%s: got %s, want %s", command, got, want)
		}
	}
}

// Goal: Java's client logs in by certificate and by SASL, is refused with wrong ones, and keeps its session through a restart of the server.
// Veche reads subjects and passwords as Java does.
func TestJava_Logins(t *testing.T) {
	t.Parallel()
	bed := processes(t, 0, testbed.Options{})
	l, java, n1 := newLogins(t), startJava(bed), bed.Add("n1")
	secured := addTLSPort(bed, n1, "--cert-file", l.server.Cert, "--key-file", l.server.Key, "--trusted-ca-file", l.ca.File, "--tls-min-version=TLS1.2",
		"--listen-client=http://"+n1.ClientAddr(), "--zookeeper-jaas", l.users, "--zookeeper-super-sasl=root", "--zookeeper-require-auth")
	bed.Found(n1)
	l.play(t, java, n1.ZooKeeperAddr(), secured)
	n1.MustLog("has shown no certificate") // Java keeps back one whose authority the server does not name
	n1.Kill()
	bed.StartAll()
	bed.Until("the client logs in again", func() bool { return ask(java, "get|/ann") == "OK" })

	random := rand.New(rand.NewPCG(testenv.Seed(t), 0))
	tags := []int{asn1.TagUTF8String, asn1.TagPrintableString, asn1.TagIA5String, asn1.TagNumericString}
	if ask(java, "subject|300d310b300906035504031e020061") == hex.EncodeToString([]byte("CN=a")) { // Java 17 reads these two types as UTF-8
		tags = append(tags, asn1.TagT61String, asn1.TagBMPString)
	}
	t.Log("the types of strings are", tags)
	for range 2000 {
		der := randomSubject(random, tags)
		if ours, theirs := must(zkauth.Subject(der)), string(must(hex.DecodeString(ask(java, fmt.Sprintf("subject|%x", der))))); ours != theirs {
			t.Fatalf("%x is %q, and %q in Java", der, ours, theirs)
		}
	}
	for range 200 {
		written := randomText(random, `\\`, `\"`, `\n`, `\t`, `\u`, `\d`, `\0`, `\3`, `\4`, `\é`, "1", "7", "8", "'", "//", "/*", " ", ";", "$", "}", "я")
		file := jaasFile(t, `user_x="x`+written+`"`)
		if ours, theirs := must(jaas.Parse(must(os.ReadFile(file)))).Users["x"], string(must(hex.DecodeString(ask(java, "password|"+file+"|user_x")))); ours != theirs {
			t.Fatalf("x%s is %q, and %q in Java", written, ours, theirs)
		}
	}
}

func randomText(random *rand.Rand, pieces ...string) (text string) {
	for range random.IntN(6) {
		text += pieces[random.IntN(len(pieces))]
	}
	return text
}

// randomSubject returns a name with known and unknown attributes, in some types of strings.
func randomSubject(random *rand.Rand, tags []int) []byte {
	types := []asn1.ObjectIdentifier{{0, 9, 2342, 19200300, 100, 1, 25}, {0, 9, 2342, 19200300, 100, 1, 1}, {1, 2, 840, 113549, 1, 9, 1}}
	for n := 3; n <= 12; n++ {
		types = append(types, asn1.ObjectIdentifier{2, 5, 4, n})
	}
	ascii := strings.Split("aZ1  \r\n\t\x00\x7f,=+<>#;\"\\/@*", "")
	name := make(pkix.RDNSequence, random.IntN(4))
	for i := range name {
		for range 1 + random.IntN(5)/3 {
			value := asn1.RawValue{Tag: tags[random.IntN(len(tags))]}
			switch wide := randomText(random, append(ascii, "é", "я")...); value.Tag {
			case asn1.TagUTF8String:
				value.Bytes = []byte(wide + randomText(random, "😀", " "))
			case asn1.TagT61String:
				value.Bytes = []byte(randomText(random, append(ascii, "\xe9")...))
			case asn1.TagBMPString:
				for _, unit := range utf16.Encode([]rune(wide)) {
					value.Bytes = append(value.Bytes, byte(unit>>8), byte(unit))
				}
			default:
				value.Bytes = []byte(randomText(random, ascii...))
			}
			name[i] = append(name[i], pkix.AttributeTypeAndValue{Type: types[random.IntN(len(types))], Value: value})
		}
	}
	return must(asn1.Marshal(name))
}

// Goal: the answers that TestJava_Logins expects are ZooKeeper's.
func TestOriginal_Logins(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	bed := processes(t, 0, testbed.Options{})
	l, addresses, dir := newLogins(t), []string{testenv.FreeAddr(t), testenv.FreeAddr(t)}, t.TempDir()
	_, plain, _ := net.SplitHostPort(addresses[0])
	_, secured, _ := net.SplitHostPort(addresses[1])
	testenv.Check(t, os.WriteFile(filepath.Join(dir, "zoo.cfg"), []byte(strings.Join([]string{
		"tickTime=2000", "dataDir=./data", "admin.enableServer=false", "serverCnxnFactory=org.apache.zookeeper.server.NettyServerCnxnFactory",
		"clientPortAddress=127.0.0.1", "clientPort=" + plain, "secureClientPortAddress=127.0.0.1", "secureClientPort=" + secured,
		"ssl.keyStore.location=" + pemStore(t, l.server.Key, l.server.Cert), "ssl.trustStore.location=" + pemStore(t, l.ca.File),
		"authProvider.sasl=org.apache.zookeeper.server.auth.SASLAuthenticationProvider", "superUser=root",
		"enforce.auth.enabled=true", "enforce.auth.schemes=sasl,x509",
	}, "\n")), 0o600))
	cmd := exec.Command("java", "-cp", zktest.ClassPath, "-Dzookeeper.jmx.log4j.disable=true", "-Djava.security.auth.login.config="+l.users,
		"org.apache.zookeeper.server.ZooKeeperServerMain", "./zoo.cfg")
	cmd.Dir = dir
	bed.Spawn(cmd)
	java := startJava(bed)
	bed.Until("ZooKeeper serves", func() bool {
		conn, err := net.Dial("tcp", addresses[1])
		return err == nil && conn.Close() == nil && strings.Contains(zktest.Srvr(addresses[0], time.Second), "Mode: ")
	})
	l.play(t, java, addresses[0], addresses[1])
}

// Goal: kazoo logs in by certificate and by SASL. With TLS it gets replies that arrive together, and it does not hang when it is refused.
func TestKazoo_Logins(t *testing.T) {
	t.Parallel()
	bed := processes(t, 0, testbed.Options{})
	l, n1 := newLogins(t), bed.Add("n1")
	secured := addTLSPort(bed, n1, "--cert-file", l.server.Cert, "--key-file", l.server.Key, "--trusted-ca-file", l.ca.File,
		"--listen-client=http://"+n1.ClientAddr(), "--zookeeper-jaas", l.users, "--zookeeper-require-auth", "--zookeeper-session-timeout=10m-10m")
	bed.Found(n1)
	kazoo := bed.Spawn(exec.Command(debianPython, "-uB", "testdata/logins.py", n1.ZooKeeperAddr(), secured, l.ca.File, l.ann.Cert, l.ann.Key))
	if got := []string{kazoo.Out.Await(), kazoo.Out.Await(), kazoo.Out.Await(), kazoo.Out.Await()}; !slices.Equal(got, []string{annsSubject, "200 replies", "bob", "AuthFailedError"}) {
		t.Errorf("kazoo prints %q", got)
	}
}
