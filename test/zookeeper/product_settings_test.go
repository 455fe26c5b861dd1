//go:build system

package zookeeper

import (
	"crypto/sha256"
	"encoding/base64"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"veche/internal/dev/testbed"
	"veche/internal/dev/testenv"
	"veche/internal/dev/testpki"
	"veche/internal/state/zkwire"
)

// Goal: a server starts with the flags that the import prints, as a shell reads them, and has ZooKeeper's settings.
// An imported session keeps a timeout above their range.
func TestImport_PrintsFlagsThatWork(t *testing.T) {
	t.Parallel()
	bed, conf := withoutPort(t, 0, testbed.Options{}), filepath.Join(t.TempDir(), "it's $here")
	n1, ca := bed.Add("n1"), testpki.New(t, testpki.Cfssl)
	keys, data := ca.Issue("n1", testpki.Both), must(filepath.Abs(filepath.Join(recorded, "alone")))
	_, port, _ := net.SplitHostPort(n1.ZooKeeperAddr())
	_, secured, _ := net.SplitHostPort(testenv.FreeAddr(bed))
	testenv.Check(t, os.Mkdir(conf, 0o700))
	for name, text := range map[string]string{
		"zoo.cfg": fmt.Sprintf("dataDir=%s\ndataLogDir=%[1]s-logs\nclientPortAddress=127.0.0.1\nclientPort=%s\nsecureClientPortAddress=127.0.0.1\nsecureClientPort=%s\n"+
			"ssl.keyStore.location=own.pem\nssl.trustStore.location=%s\nssl.trustStore.type=PEM\nmaxSessionTimeout=39000\n4lw.commands.whitelist=dump, stmk\n"+
			"superUser=ann\nX509AuthenticationProvider.superUser=CN=the admin\nDigestAuthenticationProvider.digestAlg=SHA-256\n", data, port, secured, ca.File),
		"java.env":  `JVMFLAGS="-Djute.maxbuffer=2000000 -Dznode.container.checkIntervalMs=90000 -Djava.security.auth.login.config=jaas.conf"`,
		"jaas.conf": `Server { a required user_ann="hush"; };`,
		"own.pem":   string(must(os.ReadFile(keys.Key))) + string(must(os.ReadFile(keys.Cert))),
	} {
		testenv.Check(t, os.WriteFile(filepath.Join(conf, name), []byte(text), 0o600))
	}
	said := importAt(bed, n1, data, "--zookeeper-config", filepath.Join(conf, "zoo.cfg"))
	words := must(exec.Command("sh", "-c", `printf '%s\n'`+regexp.MustCompile(`(?m)(^  --.*\n)+`).FindString(said)).Output())
	n1.Serve(append(strings.Split(strings.TrimSpace(string(words)), "\n"), listOf(bed))...)
	bed.Until("the server serves or exits", func() bool {
		return !n1.Runs() || strings.Contains(fourLetters(bed, "tcp", n1.ZooKeeperAddr(), "srvr"), "Mode: ")
	})

	hello := recordingOf("alone").Owner
	had := hello.Timeout
	hello.Timeout *= 2
	owner, other := must(connect(t, n1.ZooKeeperAddr(), hello)), must(connect(t, n1.ZooKeeperAddr(), zkwire.Hello{Timeout: had}))
	if owner.Hello.Timeout != had || other.Hello.Timeout != 39000 || had <= 39000 {
		t.Errorf("a session of %d ms goes on with %d ms, and a new one gets %d ms", had, owner.Hello.Timeout, other.Hello.Timeout)
	}
	sum, q := sha256.Sum256([]byte("app:secret")), create("/owned", "", 0)
	q.ACL = []zkwire.ACL{{Perms: zkwire.PermAll, Identity: zkwire.Identity{Scheme: "digest", ID: "app:" + base64.StdEncoding.EncodeToString(sum[:])}}}
	owner.expect(zkwire.OK, q)
	owner.expect(zkwire.NoAuth, get("/owned"))
	owner.expect(zkwire.OK, digestLogin("app:secret"))
	owner.expect(zkwire.OK, set("/owned", strings.Repeat("x", 1500000)))
}

// Goal: the refusal of files that ZooKeeper would open names a flag, with which they are imported under a warning.
func TestImport_AcceptsLossIfTold(t *testing.T) {
	t.Parallel()
	bed, dir := processes(t, 0, testbed.Options{}), memberCopy(t, "gzip", 203)
	testenv.Check(t, os.WriteFile(filepath.Join(dir, "version-2", "snapshot.200000099"), nil, 0o600))
	args := []string{"restore", dir, "--name=n1", "--data-dir", t.TempDir()}
	vecheSays(bed, "the logs end at.*Nothing was written.*--zookeeper-accept-loss", args...)
	vecheSays(bed, "(?s)cluster of one.*warning: the logs end at.*open to more clients", append(args, "--zookeeper-accept-loss")...)
}
