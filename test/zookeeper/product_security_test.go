//go:build system

package zookeeper

import (
	"bytes"
	"crypto/tls"
	"fmt"
	"io"
	"io/fs"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"veche/internal/dev/testbed"
	"veche/internal/dev/testenv"
	"veche/internal/dev/testpki"
	"veche/internal/local/zktest"
	"veche/internal/protocols/zkapi"
	"veche/internal/state/zkwire"
	"veche/internal/sys/secure"
)

// certify gives a member and the test keys of veche certs, and returns their directory. The member's port for ZooKeeper's clients stays plain.
func certify(bed *testbed.Cluster, m *testbed.Member) string {
	certs := filepath.Join(bed.TempDir(), "certs")
	if code, out := bed.Veche("certs", "--dir", certs, m.Name+"=127.0.0.1"); code != 0 {
		bed.Fatal(out)
	}
	m.Flags, bed.Keys = append(m.Flags, "--tls", filepath.Join(certs, m.Name)), must(secure.Open(filepath.Join(certs, "admin"), nil))
	return certs
}

// greetByTLS opens a session. The client shows its certificate whatever authorities the server names.
func greetByTLS(t *testing.T, address string, shown tls.Certificate) (client, error) {
	conn, err := tls.Dial("tcp", address, &tls.Config{
		InsecureSkipVerify:   true, //nolint:gosec // the server's side is tested
		GetClientCertificate: func(*tls.CertificateRequestInfo) (*tls.Certificate, error) { return &shown, nil },
	})
	if err != nil {
		return client{}, err
	}
	t.Cleanup(func() { _ = conn.Close() })
	c, err := zktest.Greet(conn, zkwire.Hello{Timeout: int32(patient.Milliseconds())})
	return client{c, t}, err
}

func (c client) whoAmI() string {
	c.t.Helper()
	return fmt.Sprint(c.expect(zkwire.OK, zkwire.Request{Op: zkwire.OpWhoAmI}).Identities())
}

func ownNode(path string, flags int32) zkwire.Request {
	q := create(path, "", flags)
	q.ACL = []zkwire.ACL{{Perms: zkwire.PermAll, Identity: zkwire.Identity{Scheme: "auth"}}}
	return q
}

// Goal: strangers who wait before their login, or within a handshake, give way to clients when connections are scarce.
func TestRequireAuth_StrangersKeepOutNobody(t *testing.T) {
	bed := processes(t, 0, testbed.Options{Starter: []string{"prlimit", "--nofile=320"},
		Flags: []string{"--zookeeper-require-auth", "--zookeeper-jaas", jaasFile(t, "")}}) // alone, since this process may have only 1,024 files
	n1 := bed.Add("n1")
	certify(bed, n1)
	secured := addTLSPort(bed, n1)
	bed.Found(n1)
	before := open(bed, n1, patient).logIn(zkwire.OK, "ann", annsPassword)
	for range 330 { // more of each kind than the server may have files
		open(bed, n1, patient)
		stalled := must(net.Dial("tcp", secured))
		t.Cleanup(func() { _ = stalled.Close() })
		must(stalled.Write([]byte{0x16, 3, 1, 2, 0}))
	}
	bed.Until("a client logs in", func() bool { // the last strangers may still be arriving
		c, err := greetByTLS(t, secured, tls.Certificate{})
		if err != nil {
			return false
		}
		r, err := c.LogIn("ann", annsPassword)
		return err == nil && r.Code == zkwire.OK
	})
	before.expect(zkwire.OK, create("/before", "", 0))
}

// Goal: identities belong to the connection, so a client logs in again at the member to which it moves. ACLs hold at each member.
// No password is in a log, a report or a file of a member.
func TestSASL_SessionMovesAndPasswordsStay(t *testing.T) {
	t.Parallel()
	bed := processes(t, 3, testbed.Options{Flags: []string{
		"--zookeeper-require-auth", "--zookeeper-jaas", jaasFile(t, `user_bob="b" password="password of nobody"`), "--zookeeper-super-sasl=root",
		"--zookeeper-super-digest", zkapi.Digest("admin:password of admin"), "--log-level=debug",
	}})
	n1, n2, n3 := bed.Members[0], bed.Members[1], bed.Members[2]
	ann := open(bed, n1, patient).logIn(zkwire.OK, "ann", annsPassword)
	ann.expect(zkwire.OK, ownNode("/own", zkwire.Ephemeral))
	resumeAt(bed, n2, ann).mustBeTurnedAway(remove("/own"))
	resumeAt(bed, n3, ann).logIn(zkwire.OK, "ann", annsPassword).expect(zkwire.OK, set("/own", "moved"))
	open(bed, n2, patient).logIn(zkwire.OK, "bob", "b").expect(zkwire.NoAuth, set("/own", ""))
	open(bed, n2, patient).logIn(zkwire.OK, "root", "r").expect(zkwire.OK, set("/own", ""))
	open(bed, n1, patient).logIn(zkwire.AuthFailed, annsPassword, "ann")
	admin := open(bed, n3, patient)
	admin.expect(zkwire.OK, digestLogin("admin:password of admin"))
	admin.expect(zkwire.OK, set("/own", ""))
	n1.MustLog(`line 3: the option \"password\" is not used`)
	n1.MustLog("its user for SASL is unknown")

	told := vecheSays(bed, "zookeeper", "status", "-o", "json", "--endpoints="+n1.ClientAddr())
	for _, word := range []string{"conf", "envi", "stat", "mntr"} {
		if answer := fourLetters(bed, "tcp", n1.ZooKeeperAddr(), word); answer == "" || strings.Contains(answer, "/own") || strings.Contains(answer, "password") {
			t.Errorf("a stranger's %s gets %q", word, answer)
		}
	}
	n1.Kill()
	n2.Kill()
	bed.Until("a member without a majority answers no hello, so that its client tries another one", func() bool {
		c, err := zktest.Connect(n3.ZooKeeperAddr(), zkwire.Hello{})
		return err != nil || c.Close() != nil
	})
	told += n1.Log() + n2.Log() + n3.Log()
	testenv.Check(t, filepath.WalkDir(n1.Dir(), func(path string, d fs.DirEntry, err error) error {
		if err == nil && d.Type().IsRegular() {
			told += string(bytes.TrimRight(must(os.ReadFile(path)), "\x00"))
		}
		return err
	}))
	if strings.Contains(told, "password of") || !strings.Contains(told, "/own") {
		t.Error("a password is shown or stored, or Raft's log was not searched")
	}
}

// Goal: with Veche's own certificates a client has its subject as an identity, a reader changes nothing, and a revocation ends a connection.
// Each reply has a record of its own, as kazoo needs.
func TestTLS_OwnCertificates(t *testing.T) {
	t.Parallel()
	bed := processes(t, 0, testbed.Options{})
	n1 := bed.Add("n1")
	secured, certs := addTLSPort(bed, n1, "--zookeeper-require-auth"), certify(bed, n1)
	bed.Found(n1)
	as := func(role string) tls.Certificate {
		vecheSays(bed, role, "certs", "--dir", certs, "--role", role, role)
		return must(tls.LoadX509KeyPair(filepath.Join(certs, role, "tls.crt"), filepath.Join(certs, role, "tls.key")))
	}
	revoked := as("writer")
	writer, reader := must(greetByTLS(t, secured, revoked)), must(greetByTLS(t, secured, as("reader")))
	if who := writer.whoAmI(); !strings.HasPrefix(who, "[{ip 127.0.0.1} {x509 CN=writer,O=") {
		t.Errorf("the writer is %s", who)
	}
	writer.expectAll(ownNode("/own", 0), create("/large", strings.Repeat("x", 100_000), 0), get("/large"), get("/own"))
	must(writer.Send(pingRequest, pingRequest))
	for range 2 {
		if n := must(writer.Read(make([]byte, 100))); n != 20 { // a read returns one record
			t.Fatalf("a record has %d bytes, and not one reply", n)
		}
	}
	codes := must(reader.codesOf(get("/own"), syncRequest, remove("/large"), set("/large", ""), get("/large"), zkwire.Request{Op: zkwire.OpClose}))
	if !slices.Equal(codes, []zkwire.Code{zkwire.NoAuth, zkwire.OK, zkwire.NoAuth, zkwire.NoAuth, zkwire.OK, zkwire.OK}) {
		t.Errorf("the reader gets %v", codes)
	}
	must(greetByTLS(t, secured, tls.Certificate{})).mustBeTurnedAway(get("/"))
	if _, err := zktest.Connect(secured, zkwire.Hello{}); err == nil {
		t.Error("a client without TLS is served")
	}

	writer.KeepAlive(patient / 20)
	vecheSays(bed, "writer", "certs", "--dir", certs, "--revoke", "writer")
	bed.Until("the connection is closed", func() bool { _, err := writer.Receive(); return err != nil })
	if _, err := greetByTLS(t, secured, revoked); err == nil {
		t.Error("a revoked certificate is taken")
	}
	n1.MustLog("the certificate was revoked")
}

// Goal: with etcd's settings only a certificate that was verified gives an identity. The super subject passes ACLs, and the plain port stays plain.
func TestTLS_CertificatesOfOthers(t *testing.T) {
	ca := testpki.New(t, testpki.CertManager)
	own, ann, root := ca.Issue("n1", testpki.Both, "127.0.0.1"), ca.Issue("ann", testpki.Client), ca.Issue("root", testpki.Client)
	t.Parallel()
	bed := processes(t, 0, testbed.Options{})
	n1 := bed.Add("n1")
	secured := addTLSPort(bed, n1, "--cert-file", own.Cert, "--key-file", own.Key, "--zookeeper-super-x509=CN=root", "--listen-client=http://"+n1.ClientAddr())
	bed.Found(n1)
	if who := must(greetByTLS(t, secured, root.TLS)).whoAmI(); who != "[{ip 127.0.0.1}]" {
		t.Errorf("without an authority the client is %s", who)
	}
	vecheSays(bed, "clients at "+n1.ZooKeeperAddr()+" and with TLS at "+secured, "status", "--endpoints=http://"+n1.ClientAddr())
	n1.Kill()
	n1.Flags = append(n1.Flags, "--trusted-ca-file", ca.File)
	bed.StartAll()
	must(greetByTLS(t, secured, ann.TLS)).expect(zkwire.OK, ownNode("/own", 0))
	must(greetByTLS(t, secured, root.TLS)).expect(zkwire.OK, get("/own"))
	open(bed, n1, patient).expect(zkwire.NoAuth, get("/own"))
	for name, shown := range map[string]tls.Certificate{"no": {}, "a foreign": testpki.New(t, testpki.Cfssl).Issue("root", testpki.Client).TLS} {
		if _, err := greetByTLS(t, secured, shown); err == nil {
			t.Errorf("a client with %s certificate is served", name)
		}
	}
}

// Goal: if etcd's port is a way around the logins, the member says so, and its dashboard shows no node. Users close that way.
func TestRequireAuth_EtcdsPortNeedsUsers(t *testing.T) {
	const warning = "each client of etcd's port can make a backup"
	t.Parallel()
	bed := processes(t, 1, testbed.Options{Flags: []string{"--zookeeper-require-auth", "--zookeeper-jaas", jaasFile(t, "")}})
	n1 := bed.Members[0]
	open(bed, n1, patient).logIn(zkwire.OK, "ann", annsPassword).expect(zkwire.OK, create("/open", "for members", 0))
	page := func(user string) string {
		q := must(http.NewRequest(http.MethodGet, "http://"+n1.HTTPAddr()+"/zookeeper/nodes?path=/open", nil))
		if user != "" {
			q.SetBasicAuth(user, "secret")
		}
		res := must(http.DefaultClient.Do(q))
		defer res.Body.Close()
		return string(must(io.ReadAll(res.Body)))
	}
	endpoints, file := "--endpoints="+n1.ClientAddr(), filepath.Join(t.TempDir(), "backup")
	n1.MustLog(warning)
	vecheSays(bed, warning, "status", endpoints)
	if got := page(""); !strings.Contains(got, "only an operator") || strings.Contains(got, "for members") {
		t.Errorf("without users the page is %s", got)
	}
	if got := pageAt(bed, n1.ClientAddr()+"/veche/v1/sessions"); !strings.Contains(got, "only an operator") {
		t.Errorf("without users the addresses are %s", got)
	}

	users, ctx := pb.NewAuthClient(n1.Conn()), t.Context()
	must(users.UserAdd(ctx, &pb.AuthUserAddRequest{Name: "root", Password: "secret"}))
	must(users.UserGrantRole(ctx, &pb.AuthUserGrantRoleRequest{User: "root", Role: "root"}))
	must(users.AuthEnable(ctx, &pb.AuthEnableRequest{}))
	vecheSays(bed, "user", "backup", file, endpoints)
	if _, err := os.Stat(file); err == nil || strings.Contains(page(""), "for members") || !strings.Contains(page("root"), "for members") {
		t.Errorf("with users, a stranger's backup has the error %v; the page is %s, and for root %s", err, page(""), page("root"))
	}
	if got := vecheSays(bed, "serves ZooKeeper's clients", "status", endpoints, "--user=root:secret"); strings.Contains(got, warning) {
		t.Errorf("with users the status is %s", got)
	}
}

// Goal: TLS and users on etcd's port do not affect ZooKeeper's clients. The role reader gets no backup once there is a tree.
func TestEtcd_TLSAndUsersBesideTheTree(t *testing.T) {
	t.Parallel()
	bed := processes(t, 0, testbed.Options{})
	n1 := bed.Add("n1")
	certs, file, endpoints := certify(bed, n1), filepath.Join(t.TempDir(), "backup"), "--endpoints="+n1.ClientAddr()
	bed.Found(n1)
	vecheSays(bed, "viewer", "certs", "--dir", certs, "--role=reader", "viewer")
	backupAs := func(name, pattern string) {
		t.Helper()
		vecheSays(bed, pattern, "backup", file, "--overwrite", endpoints, "--tls", filepath.Join(certs, name))
	}
	backupAs("viewer", "all keys")
	vecheSays(bed, "there are no nodes", "backup", file+".zk", "--format=zookeeper", endpoints, "--tls", filepath.Join(certs, "viewer"))
	before := livelyAt(bed, n1)
	sample := before.plantSample()
	backupAs("viewer", "a backup has ZooKeeper's nodes, .* needs the role operator")
	backupAs("admin", "all keys")
	vecheSays(bed, "needs the role operator", "backup", file+".zk", "--format=zookeeper", endpoints, "--tls", filepath.Join(certs, "viewer"))
	vecheSays(bed, "a dataDir for ZooKeeper", "backup", file+".zk", "--format=zookeeper", endpoints, "--tls", filepath.Join(certs, "admin"))

	users, ctx := pb.NewAuthClient(n1.Conn()), t.Context()
	must(users.UserAdd(ctx, &pb.AuthUserAddRequest{Name: "root", Password: "secret"}))
	must(users.UserGrantRole(ctx, &pb.AuthUserGrantRoleRequest{User: "root", Role: "root"}))
	must(users.AuthEnable(ctx, &pb.AuthEnableRequest{}))
	before.expect(zkwire.OK, create("/after", "", zkwire.Ephemeral))
	resumeAt(bed, n1, before).expect(zkwire.OK, zkwire.Request{Op: zkwire.OpClose})
	mustHaveSample(bed, n1, sample).expect(zkwire.NoNode, get("/after"))
}
