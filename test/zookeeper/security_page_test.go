//go:build zookeeper && linux

package zookeeper

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"veche/internal/dev/testenv"
	"veche/internal/dev/testpki"
)

// Goal: the manual's example of SASL prints what it shows. Method: one shell makes the stores that a team with
// ZooKeeper has, and runs the commands as they stand there.
func TestSecurityPage_ExampleRuns(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	if !inOwnNetwork(t) { // the page has fixed ports
		return
	}
	blocks := func(language string, n int) []string {
		return testenv.CodeBlocks(t, "../../docs/zookeeper/clients.md#tls-and-sasl", language, n)
	}
	ca, dir := testpki.New(t, testpki.CertManager), t.TempDir()
	server, client := ca.Issue("n1", testpki.Both, "127.0.0.1"), issueForAcme(ca, "broker")
	for name, text := range map[string]string{"jaas.conf": blocks("jaas", 1)[0], "own.py": blocks("python", 1)[0]} {
		testenv.Check(t, os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600))
	}
	const stores = `store() {
		openssl pkcs12 -export -in "$2" -inkey "$3" -passout env:STOREPASS -out "$1.old"
		keytool -importkeystore -srckeystore "$1.old" -srcstorepass:env STOREPASS -destkeystore "$1" -deststoretype JKS -deststorepass:env STOREPASS
	}
	store keystore.jks "$2" "$3"; store client.jks "$4" "$5"; cp "$4" client.crt; cp "$5" client.key
	for alias in a caroot z; do keytool -importcert -noprompt -alias $alias -file "$1" -keystore keystore.jks -storepass:env STOREPASS; done # as in Kafka's guide
	keytool -importcert -noprompt -file "$1" -keystore truststore.jks -storetype JKS -storepass:env STOREPASS
	`
	const awaitServer = "until echo srvr | openssl s_client -quiet -cert client.crt -cert_chain client.crt -key client.key -connect 127.0.0.1:2281 | grep -q Mode; do sleep 0.1; done\n"
	commands := blocks("sh", 4)
	out, log := must(os.Create(filepath.Join(dir, "out"))), must(os.Create(filepath.Join(dir, "log"))) // the server would hold a pipe open
	defer func() { _, _ = out.Close(), log.Close() }()
	cmd := exec.Command("timeout", "--foreground", "3m", "bash", "-ec", stores+commands[0]+commands[1]+awaitServer+commands[2]+commands[3]+"kill -KILL $(jobs -p)",
		"bash", ca.File, server.Cert, server.Key, client.Cert, client.Key)
	cmd.Env = append(os.Environ(), "PATH="+filepath.Dir(testenv.Veche(t))+":"+os.Getenv("PATH"), "JAVA_TOOL_OPTIONS=-XX:TieredStopAtLevel=1", "STOREPASS=changeit")
	cmd.Dir, cmd.Stdout, cmd.Stderr = dir, out, log
	err := cmd.Run()
	got, logged := string(must(os.ReadFile(out.Name()))), string(must(os.ReadFile(log.Name())))
	if want := strings.Join(blocks("text", 2), ""); err != nil || got != want || !strings.Contains(logged, blocks("log", 1)[0]) {
		t.Errorf("the commands print\n%s\nand the page shows\n%s\n%v\n%s", got, want, err, logged)
	}
}
