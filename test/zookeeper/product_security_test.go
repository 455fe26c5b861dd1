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

	"veche/cluster"
	"veche/internal/dev/testenv"
	"veche/internal/dev/testpki"
	"veche/internal/dev/zktest"
	"veche/internal/protocols/zkapi"
	"veche/internal/state/zkwire"
)

const annsPassword = "password of ann"

// jaasFile returns a file with the users ann, root and super, and those of more.
func jaasFile(t testing.TB, more string) string {
	file := filepath.Join(t.TempDir(), "jaas.conf")
	testenv.Check(t, os.WriteFile(file, fmt.Appendf(nil, "Server {\n org.apache.zookeeper.server.auth.DigestLoginModule required\n"+
		" user_ann=%q user_root=\"r\" user_super=\"s\" %s;\n};\n", annsPassword, more), 0o600))
	return file
}

// addTLSPort gives the first member a port with TLS, and returns its address.
func (s *stage) addTLSPort(args ...string) string {
	address := freeAddresses(s.T, 1)[0]
	s.Nodes[0].Args = slices.Concat(s.Nodes[0].Args, []string{"--listen-zookeeper-tls", address}, args)
	return address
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

func (c client) logIn(code zkwire.Code, user, password string) client {
	c.t.Helper()
	if r, err := c.LogIn(user, password); err != nil || r.Code != code {
		c.t.Fatalf("the login of %s gets the code %d, want %d: %v", user, r.Code, code, err)
	}
	return c
}

func (c client) whoAmI() string {
	c.t.Helper()
	return fmt.Sprint(c.expect(zkwire.OK, zkwire.Request{Op: zkwire.OpWhoAmI}).Identities())
}

// mustBeTurnedAway sends a request for which the client lacks an identity.
func (c client) mustBeTurnedAway(q zkwire.Request) {
	c.t.Helper()
	xid, last := must(c.Send(q)), zktest.Reply{}
	for r, err := c.Receive(); err == nil; r, err = c.Receive() {
		if last = r; r.Code != zkwire.AuthRequired {
			c.t.Fatalf("operation %d gets the code %d", q.Op, r.Code)
		}
	}
	if last.Xid != xid {
		c.t.Fatalf("operation %d gets no reply", q.Op)
	}
}

func ownNode(path string, flags int32) zkwire.Request {
	q := create(path, "", flags)
	q.ACL = []zkwire.ACL{{Perms: zkwire.PermAll, Identity: zkwire.Identity{Scheme: "auth"}}}
	return q
}

func (s *stage) awaitLog(member int, text string) {
	s.Helper()
	s.awaitThat("the log says: "+text, func() bool { return strings.Contains(s.Log(member), text) })
}

// Goal: where a login is required, a stranger gets no request served, no session and no entry in Raft's log, and cannot stay.
func TestRequireAuth_AStrangerLeavesNoTrace(t *testing.T) {
	s := productStage(t, cluster.Options{Serve: []string{"--zookeeper-require-auth", "--zookeeper-jaas", jaasFile(t, "")}})
	setWatches := zkwire.Request{Op: zkwire.OpSetWatches, Known: &zkwire.KnownWatches{Data: []string{"/"}}}
	for _, q := range []zkwire.Request{get("/"), create("/a", "", 0), create("/a", strings.Repeat("x", 100_000), 0), pingRequest, setWatches, {Op: zkwire.OpClose}} {
		c := s.open(0, patient)
		c.expect(zkwire.OK, digestLogin("made:up"))
		c.mustBeTurnedAway(q)
		s.mustBeExpired(0, "a stranger", c.Hello)
	}
	s.open(0, patient).logIn(zkwire.AuthFailed, "ann", "wrong").awaitHangUp()
	s.open(0, patient).expect(zkwire.AuthFailed, zkwire.Request{Op: zkwire.OpSASL, Data: bytes.Repeat([]byte{0x60}, 12_000)})
	s.open(0, 0).awaitHangUp()
	for _, line := range []string{"it has proved no identity", `password for SASL is wrong" user=ann`, "it logs in by Kerberos", "it has not logged in in time"} {
		s.awaitLog(0, line)
	}
	if r := s.statusOf(0); r.ZooKeeper.Nodes != 0 || r.Floor != 0 { // the first session makes the tree
		t.Errorf("the member reports %+v and the floor %d", r.ZooKeeper, r.Floor)
	}
	s.open(0, patient).logIn(zkwire.OK, "ann", annsPassword).expect(zkwire.OK, create("/a", "", 0))
	if r := s.statusOf(0); r.ZooKeeper.Sessions != 1 {
		t.Errorf("after a login the member reports %+v", r.ZooKeeper)
	}
}

// Goal: strangers who wait before their login, or within a handshake, give way to clients when connections are scarce.
func TestRequireAuth_StrangersKeepOutNobody(t *testing.T) {
	s := plannedLoneStage(t, cluster.Options{Founders: 1, TLS: true, Starter: []string{"prlimit", "--nofile=320"},
		Serve: []string{"--zookeeper-require-auth", "--zookeeper-jaas", jaasFile(t, "")}})
	secured := s.addTLSPort()
	s.startAll()
	before := s.open(0, patient).logIn(zkwire.OK, "ann", annsPassword)
	for range 330 { // more of each kind than the server may have files
		s.open(0, patient)
		stalled := must(net.Dial("tcp", secured))
		t.Cleanup(func() { _ = stalled.Close() })
		must(stalled.Write([]byte{0x16, 3, 1, 2, 0}))
	}
	s.awaitThat("a client logs in", func() bool { // the last strangers may still be arriving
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
	s := productStage(t, cluster.Options{Nodes: 3, Serve: []string{
		"--zookeeper-require-auth", "--zookeeper-jaas", jaasFile(t, `user_bob="b" password="password of nobody"`), "--zookeeper-super-sasl=root",
		"--zookeeper-super-digest", zkapi.Digest("admin:password of admin"), "--log-level=debug",
	}})
	ann := s.open(0, patient).logIn(zkwire.OK, "ann", annsPassword)
	ann.expect(zkwire.OK, ownNode("/own", zkwire.Ephemeral))
	s.resumeAt(1, ann).mustBeTurnedAway(remove("/own"))
	s.resumeAt(2, ann).logIn(zkwire.OK, "ann", annsPassword).expect(zkwire.OK, set("/own", "moved"))
	s.open(1, patient).logIn(zkwire.OK, "bob", "b").expect(zkwire.NoAuth, set("/own", ""))
	s.open(1, patient).logIn(zkwire.OK, "root", "r").expect(zkwire.OK, set("/own", ""))
	s.open(0, patient).logIn(zkwire.AuthFailed, annsPassword, "ann")
	admin := s.open(2, patient)
	admin.expect(zkwire.OK, digestLogin("admin:password of admin"))
	admin.expect(zkwire.OK, set("/own", ""))
	s.awaitLog(0, "its user for SASL is unknown")
	s.awaitLog(0, `line 3: the option \"password\" is not used`)

	told := s.vecheSays("zookeeper", "status", "-o", "json", "--endpoints="+s.Nodes[0].Client) + s.Log(0) + s.Log(1) + s.Log(2)
	for _, word := range []string{"conf", "envi", "stat", "mntr"} {
		if answer := fourLetters("tcp", s.ports[0], word); answer == "" || strings.Contains(answer, "/own") || strings.Contains(answer, "password") {
			t.Errorf("a stranger's %s gets %q", word, answer)
		}
	}
	s.Kill(0)
	s.Kill(1)
	s.awaitThat("a member without a majority answers no hello, so that its client tries another one", func() bool {
		c, err := zktest.Connect(s.ports[2], zkwire.Hello{})
		return err != nil || c.Close() != nil
	})
	testenv.Check(t, filepath.WalkDir(s.Nodes[0].Dir, func(path string, d fs.DirEntry, err error) error {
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
	s := plannedProductStage(t, cluster.Options{Founders: 1, TLS: true})
	secured, certs := s.addTLSPort("--zookeeper-require-auth"), filepath.Join(s.Dir, "certs")
	s.startAll()
	as := func(role string) tls.Certificate {
		s.vecheSays(role, "certs", "--dir", certs, "--role", role, role)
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
	codes := must(reader.codesOf(get("/own"), remove("/large"), set("/large", ""), get("/large"), zkwire.Request{Op: zkwire.OpClose}))
	if !slices.Equal(codes, []zkwire.Code{zkwire.NoAuth, zkwire.NoAuth, zkwire.NoAuth, zkwire.OK, zkwire.OK}) {
		t.Errorf("the reader gets %v", codes)
	}
	must(greetByTLS(t, secured, tls.Certificate{})).mustBeTurnedAway(get("/"))
	if _, err := zktest.Connect(secured, zkwire.Hello{}); err == nil {
		t.Error("a client without TLS is served")
	}

	writer.KeepAlive(patient / 20)
	s.vecheSays("writer", "certs", "--dir", certs, "--revoke", "writer")
	s.awaitThat("the connection is closed", func() bool { _, err := writer.Receive(); return err != nil })
	if _, err := greetByTLS(t, secured, revoked); err == nil {
		t.Error("a revoked certificate is taken")
	}
	s.awaitLog(0, "the certificate was revoked")
}

// Goal: with etcd's settings only a certificate that was verified gives an identity. The super subject passes ACLs, and the plain port stays plain.
func TestTLS_CertificatesOfOthers(t *testing.T) {
	ca := testpki.New(t, testpki.CertManager)
	own, ann, root := ca.Issue("n1", testpki.Both, "127.0.0.1"), ca.Issue("ann", testpki.Client), ca.Issue("root", testpki.Client)
	s := plannedProductStage(t, cluster.Options{})
	secured := s.addTLSPort("--cert-file", own.Cert, "--key-file", own.Key, "--zookeeper-super-x509=CN=root", "--listen-client=http://"+s.Nodes[0].Client)
	s.startAll()
	if who := must(greetByTLS(t, secured, root.TLS)).whoAmI(); who != "[{ip 127.0.0.1}]" {
		t.Errorf("without an authority the client is %s", who)
	}
	s.vecheSays("clients at "+s.ports[0]+" and with TLS at "+secured, "status", "--endpoints=http://"+s.Nodes[0].Client)
	s.Kill(0)
	s.Nodes[0].Args = append(s.Nodes[0].Args, "--trusted-ca-file", ca.File)
	s.startAll()
	must(greetByTLS(t, secured, ann.TLS)).expect(zkwire.OK, ownNode("/own", 0))
	must(greetByTLS(t, secured, root.TLS)).expect(zkwire.OK, get("/own"))
	s.open(0, patient).expect(zkwire.NoAuth, get("/own"))
	for name, shown := range map[string]tls.Certificate{"no": {}, "a foreign": testpki.New(t, testpki.Cfssl).Issue("root", testpki.Client).TLS} {
		if _, err := greetByTLS(t, secured, shown); err == nil {
			t.Errorf("a client with %s certificate is served", name)
		}
	}
}

// Goal: if etcd's port is a way around the logins, the member says so, and its dashboard shows no node. Users close that way.
func TestRequireAuth_EtcdsPortNeedsUsers(t *testing.T) {
	const warning = "each client of etcd's port can make a backup"
	s := productStage(t, cluster.Options{Serve: []string{"--zookeeper-require-auth", "--zookeeper-jaas", jaasFile(t, "")}})
	s.open(0, patient).logIn(zkwire.OK, "ann", annsPassword).expect(zkwire.OK, create("/open", "for members", 0))
	page := func(user string) string {
		q := must(http.NewRequest(http.MethodGet, "http://"+s.Nodes[0].HTTP+"/zookeeper/nodes?path=/open", nil))
		if user != "" {
			q.SetBasicAuth(user, "secret")
		}
		res := must(http.DefaultClient.Do(q))
		defer res.Body.Close()
		return string(must(io.ReadAll(res.Body)))
	}
	endpoints, file := "--endpoints="+s.Nodes[0].Client, filepath.Join(t.TempDir(), "backup")
	s.awaitLog(0, warning)
	s.vecheSays(warning, "status", endpoints)
	if got := page(""); !strings.Contains(got, "only an operator") || strings.Contains(got, "for members") {
		t.Errorf("without users the page is %s", got)
	}

	users, ctx := pb.NewAuthClient(s.etcdConn(0)), t.Context()
	must(users.UserAdd(ctx, &pb.AuthUserAddRequest{Name: "root", Password: "secret"}))
	must(users.UserGrantRole(ctx, &pb.AuthUserGrantRoleRequest{User: "root", Role: "root"}))
	must(users.AuthEnable(ctx, &pb.AuthEnableRequest{}))
	s.vecheSays("user", "backup", file, endpoints)
	if _, err := os.Stat(file); err == nil || strings.Contains(page(""), "for members") || !strings.Contains(page("root"), "for members") {
		t.Errorf("with users, a stranger's backup has the error %v; the page is %s, and for root %s", err, page(""), page("root"))
	}
	if got := s.vecheSays("serves ZooKeeper's clients", "status", endpoints, "--user=root:secret"); strings.Contains(got, warning) {
		t.Errorf("with users the status is %s", got)
	}
}

// heldConn keeps what is written while held is not nil.
type heldConn struct {
	net.Conn
	held *bytes.Buffer
}

func (c *heldConn) Write(p []byte) (int, error) {
	if c.held != nil {
		return c.held.Write(p)
	}
	return c.Conn.Write(p)
}

// Goal: writes that arrive together share commands also if each has a record of its own, and a record may arrive in two parts.
func TestTLS_WritesShareCommands(t *testing.T) {
	const writes = 200
	s := plannedProductStage(t, cluster.Options{Founders: 1, TLS: true})
	secured := s.addTLSPort()
	s.startAll()
	raw := &heldConn{Conn: must(net.Dial("tcp", secured))}
	defer raw.Close()
	c := client{must(zktest.Greet(tls.Client(raw, &tls.Config{InsecureSkipVerify: true}), zkwire.Hello{Timeout: 40_000})), t} //nolint:gosec // the server's side is tested
	before := s.statusOf(0).Commit
	raw.held = new(bytes.Buffer)
	for range writes {
		must(c.Send(create("/n", "", zkwire.Sequential)))
	}
	must(raw.Conn.Write(raw.held.Next(raw.held.Len() - 1)))
	for xid := range int32(writes) {
		if xid == writes-1 {
			must(raw.Conn.Write(raw.held.Bytes()))
		}
		if r := must(c.Await(xid + 1)); r.Code != zkwire.OK {
			t.Fatalf("write %d gets the code %d", xid, r.Code)
		}
	}
	if entries := s.statusOf(0).Commit - before; entries > writes/2 {
		t.Errorf("%d writes have taken %d entries", writes, entries)
	}
}
