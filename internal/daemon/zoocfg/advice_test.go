package zoocfg

import (
	"encoding/base64"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"veche/internal/dev/testenv"
	"veche/internal/protocols/zkfile"
	"veche/internal/state/zkwire"
	"veche/internal/state/znode"
)

func TestMain(m *testing.M) {
	testenv.Isolate()
	m.Run()
}

// advise returns the advice for the member 2, or the error. An empty text stands for a missing file. Every secret has the word hush.
func advise(t *testing.T, config, jvm string, nodes ...znode.Record) string {
	dir, path := t.TempDir(), ""
	for name, text := range map[string]string{
		"zoo.cfg": config, "java.env": jvm, "zoo.cfg.dynamic.1": "server.1=a:1:2;10.0.0.1:5\r\nserver.2=[::2]:1:2:participant;[::1]:6\r\nserver.3=c:1:2:observer",
		"users": `Server { a required user_ann="hush"; };`, "tickets": "Server { com.sun.security.auth.module.Krb5LoginModule required; };",
	} {
		if text != "" {
			testenv.Check(t, os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600))
		}
	}
	if config != "" {
		path = filepath.Join(dir, "zoo.cfg")
	}
	d := znode.NewDraft()
	for r := range znode.New(0).Records {
		nodes = append(nodes, r)
	}
	for _, r := range nodes {
		d.Put(&r)
	}
	tree, err := d.Finish(1, nil)
	testenv.Check(t, err)
	var text string
	if s, err := Read(path, nil); err != nil {
		text = "error: " + err.Error()
	} else {
		text = s.Advise(&zkfile.Contents{Tree: tree, Timeouts: map[int64]int32{1: 180000}}, "2")
	}
	if strings.Contains(text, "hush") || strings.Contains(text, "\x1b") {
		t.Errorf("there is a secret or an escape in\n%s", text)
	}
	return strings.ReplaceAll(text, dir+string(filepath.Separator), "")
}

// mustSay checks patterns that " & " joins. One that begins with "!" must not match.
func mustSay(t *testing.T, text, patterns string) {
	t.Helper()
	for pattern := range strings.SplitSeq(patterns, " & ") {
		if bare, negated := strings.CutPrefix(pattern, "!"); regexp.MustCompile(bare).MatchString(text) == negated {
			t.Errorf("%s does not hold for\n%s", pattern, text)
		}
	}
}

// Goal: a file means the same however it was saved.
func TestRead_AsPeopleSaveIt(t *testing.T) {
	const clean = "clientPortAddress=127.0.0.1\nclientPort=2181\ntickTime=2000\n"
	with := func(pairs ...string) string { return strings.NewReplacer(pairs...).Replace(clean) }
	want := advise(t, clean, "")
	mustSay(t, want, `--listen-zookeeper=127.0.0.1:2181 & timeout=4s-40s & connections=60 & !insecure|unknown`)
	for _, text := range []string{
		"\ufeff" + with("\n", "\r\n"), with("\n", "\r"), with("=", " : "), with("=", "\t"), with("\n", " \u00a0\n  "), strings.TrimSpace(clean) + `\`,
		"\xff\xfe" + strings.Join(strings.Split(clean, ""), "\x00") + "\x00", "# caf\xe9 \\\n" + clean + "! a=b\n=====\n", "clientPort=1\n" + clean,
		with("2181", "21\\\r\n  81", "tick", `\u0074ick`),
	} {
		if got := advise(t, text, ""); got != want {
			t.Errorf("%q gives\n%s", text, got)
		}
	}
}

// Goal: each setting becomes a flag or is listed, and none lets more clients in silently.
func TestAdvise_Settings(t *testing.T) {
	const port, tls, sasl = "clientPort=1\n", "secureClientPort=2\n", "sessionRequireClientSASLAuth=true\n"
	const users = "-Djava.security.auth.login.config=$CONF/users"
	for _, test := range []struct{ config, jvm, says string }{
		{"", "", `timeout=4s-3m & name zoo.cfg & in flags .*new ones get at most 40s & !exists|TTL`},
		{port, "", `zookeeper=0.0.0.0:1 & \n  --insecure & OPENS .*--insecure & timeout=6s-1m & --zookeeper-jvm-flags`},
		{"tickTime=100\nmaxSessionTimeout=2000000000", "", `timeout=500ms-24h & instead of 200ms`},
		{"clientPort=1 # hush", "", `error: zoo.cfg: clientPort must be a whole number`},
		{`dataDir=C:\users\hush`, "", `error: .*line 1`},
		{"name: hush", "", `error: .*no setting of ZooKeeper`},
		{port + "my.token=hush\nhush\n\\u001b=1", "", `unknown +my.token & line 3 of`},
		{port + "dynamicConfigFile=/gone/zoo.cfg.dynamic.1", "", `zookeeper='\[::1\]:6' & 'n1=a:1,n2=\[::2\]:1' & server.3: an observer & !unknown`},
		{port + "dynamicConfigFile=/gone/other", "", `was not found & !--listen-zookeeper=`},
		{port + "server.1=a:1:2;a:1\nserver.3=c:1:2;c:1", "", `line is not known & !--listen-zookeeper=`},
		{port + "clientPortAddress=a,0.0.0.0", "", `is no address & !--listen-zookeeper=`},
		{port, "-Djava.net.preferIPv4Stack=true", `OPENS .*IPv6`},
		{port, "# -Djute.maxbuffer=1\r\nexport JVMFLAGS=\"$JVMFLAGS \\\r\n -Djute.maxbuffer=0x400000\"\r\nCLIENT_JVMFLAGS=\"-Djute.maxbuffer=2\"", `buffer=4194304 & !several`},
		{port, "java\x00-Djute.maxbuffer=2000000000\x00", `instead of 2000000000`},
		{port, `A="${A:--Djute.maxbuffer=5000}"`, `buffer=5000`},
		{port, "-Djute.maxbuffer=4M -Dzookeeper.enforce.auth.enabled=$ON", `is no number & enabled: .*NOT in the flags`},
		{port, ". /etc/default/zookeeper", `to do .*--zookeeper-jvm-flags`},
		{port, "A=-Dzookeeper.sessionRequireClientSASLAuth=true; export A", `require-auth`},
		{port, "A=(-Dzookeeper.sessionRequireClientSASLAuth=true -Djute.maxbuffer=5000)", `require-auth & buffer=5000`},
		{port, "-Dzookeeper.sessionRequireClientSASLAuth=$ON", `to do .*SASLAuth: .*NOT in the flags`},
		{port, "-Djava.security.auth.login.config=$(pwd)/users", `jaas=users`},
		{"jute.maxbuffer=2000000", "", `buffer=2000000 & ignores it in zoo.cfg`},
		{port + "zookeeper.superUser=ann", users + " -DsuperUser=ann", `ignores this key & ignores this name & !super-sasl`},
		{port + sasl + "superUser=ann\nsuperUser.1=bob", users, `require-auth & jaas=users & super-sasl=ann\s & "bob" passes no ACL & OPENS .*--listen-client`},
		{port + sasl, "-Djava.security.auth.login.config='tickets'", `uses Kerberos & require-auth & jaas=jaas.conf`},
		{port + "sasl.serverconfig=Other", users, `another section & !jaas=`},
		{tls + sasl + superDigest + "=a:hush", users, `OPENS .*with a certificate gets in & OPENS .*super digest & VECHE_ZOOKEEPER_SUPER_DIGEST`},
		{port + tls + "enforce.auth.enabled=true\nenforce.auth.schemes=x509", users, `OPENS .*SASL is enough`},
		{port + "enforce.auth.enabled=true\nenforce.auth.schemes=digest", "", `OPENS .*without a login & !require-auth`},
		{tls + "ssl.keyStore.location=a.jks\nssl.keyStore.password=hush\nssl.crl=true", "", `trusted-ca-file=ca.crt & to do +ssl.keyStore & OPENS +ssl.crl & !insecure|zookeeper=`},
		{tls + "ssl.clientAuth=none", "", `--insecure & !trusted-ca-file`},
		{superSubject + "=CN=a'$(b)", "", `x509='CN=a'\\''\$\(b\)'`},
		{"skipACL=yes\nforceSync=yes\nauthProvider.1=org.apache.zookeeper.server.auth.SASLAuthenticationProvider\nauthProvider.2=my.Own", "",
			`to do +skipACL & OPENS +authProvider.2: & unneeded +authProvider.1, forceSync`},
		{whitelist + "=stat, dump, nope", "", `commands=\S*dump & "nope" & !commands=\S*nope`},
		{digestAlg + "=SHA3-256", "-Dzookeeper." + digestAlg + "=MD5", `algorithm=SHA3-256`},
	} {
		mustSay(t, advise(t, test.config, test.jvm), test.says)
	}
}

// Goal: each entry of an ACL, quota and value that needs a flag or changes its meaning is listed, also without zoo.cfg.
func TestAdvise_Data(t *testing.T) {
	owned := func(path, scheme, id string) znode.Record {
		return znode.Record{Path: path, ACL: znode.ACLOf([]zkwire.ACL{{Perms: zkwire.PermAll, Identity: zkwire.Identity{Scheme: scheme, ID: id}}})}
	}
	hash := func(size int) string { return "app:hush" + base64.StdEncoding.EncodeToString(make([]byte, size-3)) }
	nodes := []znode.Record{
		owned("/a", "digest", hash(32)), owned("/b", "digest", hash(32)), owned("/old", "digest", hash(20)), owned("/clear", "digest", "app:hush"),
		owned("/key", "ldap", "hush"), owned("/ann", "sasl", "ann"), owned("/cn", "x509", "CN=a"), owned("/six", "ip", "::1"), owned("/four", "ip", "10.0.0.1"),
		{Path: "/timed", TTL: 1000},
		{Path: "/large", Data: strings.Repeat("x", 2<<20)}, {Path: "/zookeeper/quota/a"}, {Path: "/zookeeper/quota/a/zookeeper_limits", Data: "count=5"},
	}
	mustSay(t, advise(t, "", "", nodes...), `algorithm=SHA-256 & a guess & without --zookeeper-digest-algorithm \(at "/a", "/b"\) & hash of SHA-1.*"/old" & nothing.*"/clear"`+
		` & "ldap" is kept and grants nothing.*"/key" & jaas.*"/ann" & ca-file.*"/cn" & OPENS.*"/six" & !entry.*/four & buffer=4194304 & "/large" & quota "count=5" of "/a" & OPENS.*listen-peer`)
	mustSay(t, advise(t, "secureClientPort=1", "-Djava.security.auth.login.config=users", nodes...), `algorithm=SHA-256 & to do .*a guess & !entry.*(/ann|/cn)`)
	mustSay(t, advise(t, digestAlg+"=SHA1", "", nodes...), `!algorithm=|guess|entry.*/old|differs +the ACL & to do .*hash of SHA-256.*"/a" & differs +exists .*"/four" & differs .*TTL.*"/timed"`)
	mustSay(t, advise(t, digestAlg+"=SHA-256", "-Djute.maxbuffer=8M", nodes...), `in flags .*"/a" & in flags .*"/large" & !to do .*"/a" & chosen to fit & !so do the flags`)
	mustSay(t, advise(t, "clientPort=1", "-Djute.maxbuffer=5000", nodes...), `differs .*"/large" & !chosen to fit`)
	mustSay(t, advise(t, digestAlg+"=RipeMD160", "", nodes...), `is not served & nothing.*"/old"`)
}
