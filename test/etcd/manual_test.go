package etcd

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"veche/internal/dev/testenv"
)

// Goal: the commands of docs/etcd/clients.md work. Method: run its blocks in order against a cluster,
// and look for what each must print.
func TestClients_AsDocumented(t *testing.T) {
	testenv.Parallel(t)
	c := start(t, "veche")
	blocks := testenv.CodeBlocks(t, "../../docs/etcd/clients.md#using-the-api", "sh", 4)
	// The watch never ends by itself.
	blocks[1] = "mkfifo events\n" + strings.TrimSpace(blocks[1]) + " >events &\nhead -n 3 events; kill $!"
	blocks[3] += `echo "left: $(etcdctl get --prefix backup/)."`
	for k, wants := range [][]string{
		{"config/color\nred\n", `"value":"cmVk"`},
		{"PUT\nconfig/color\nred\n"},
		{"OK\n", "keepalived with TTL", "revoked"},
		{"locked\n", "left: ."},
	} {
		ctx, cancel := context.WithTimeout(t.Context(), readyMax)
		script := strings.NewReplacer("127.0.0.1:2379", c.endpoints[0], "curl ", "curl -sSf --noproxy '*' ").Replace(blocks[k])
		cmd := exec.CommandContext(ctx, "sh", "-ec", script)
		cmd.Dir, cmd.WaitDelay = t.TempDir(), commandMax
		cmd.Env = append(os.Environ(), "PATH="+filepath.Dir(built(t).etcdctl)+":"+os.Getenv("PATH"), "ETCDCTL_ENDPOINTS="+c.endpoints[0])
		out, err := cmd.CombinedOutput()
		cancel()
		for _, want := range wants {
			if err != nil || !strings.Contains(string(out), want) {
				t.Fatalf("%s\n%v, want %q in:\n%s", script, err, want, out)
			}
		}
	}
}

// Goal: the commands of docs/etcd/clients.md confine a user to its prefix. Method: run them, with a flag
// in place of the prompt for a password, and try a key on each side of the prefix.
func TestUsers_EnablingAsDocumented(t *testing.T) {
	testenv.Parallel(t)
	c := start(t, "veche")
	enable := testenv.CodeBlocks(t, "../../docs/etcd/clients.md#users-and-permissions", "sh", 3)[0]
	script := strings.ReplaceAll(enable, "user add", "user add --new-user-password=secret")
	cmd := exec.CommandContext(t.Context(), "sh", "-ec", script+"etcdctl --user app:secret put job/test 1; ! etcdctl --user app:secret put other 1")
	cmd.Env = append(os.Environ(), "PATH="+filepath.Dir(built(t).etcdctl)+":"+os.Getenv("PATH"),
		"ETCDCTL_ENDPOINTS="+c.endpoints[0], "ETCDCTL_COMMAND_TIMEOUT="+readyMax.String(), "ETCDCTL_DIAL_TIMEOUT="+readyMax.String())
	out, err := cmd.CombinedOutput()
	for _, want := range []string{"Authentication Enabled\nOK\n", "permission denied"} {
		if err != nil || !strings.Contains(string(out), want) {
			t.Fatalf("%v, want %q in:\n%s", err, want, out)
		}
	}
}

// Goal: docs/etcd/clients.md leads back from a lost root password, and loses nothing. Method: follow its
// steps on one member of three that have only passwords.
func TestUsers_LostRootPasswordAsDocumented(t *testing.T) {
	testenv.Parallel(t)
	c := start(t, "veche")
	for _, args := range []string{"put key kept", "user add root:lost", "user grant-role root root", "auth enable"} {
		c.says(c.n1, "", strings.Fields(args)...)
	}
	const page = "../../docs/etcd/clients.md#users-and-permissions"
	dir, blocks := t.TempDir(), testenv.CodeBlocks(t, page, "sh", 3)
	run := func(script string) (string, error) {
		cmd := exec.CommandContext(t.Context(), "sh", "-ec", strings.ReplaceAll(script, "127.0.0.1:2379", c.endpoints[0]))
		cmd.Dir, cmd.Stdin = dir, strings.NewReader("found\n")
		cmd.Env = append(os.Environ(), "PATH="+filepath.Dir(built(t).etcdctl)+":"+os.Getenv("PATH"))
		out, err := cmd.CombinedOutput()
		return string(out), err
	}
	restart := func(args []string) {
		c.n1.Kill()
		c.n1.Flags = args
		c.n1.Start()
	}
	if out, err := run(blocks[1]); err != nil {
		t.Fatal(err, out)
	}
	usual := c.n1.Flags
	rescue := slices.Clone(usual)
	for flag := range strings.FieldsSeq(testenv.CodeBlocks(t, page, "text", 1)[0]) {
		rescue = append(rescue, strings.NewReplacer("127.0.0.1:2379", c.endpoints[0], "=rescue/", "="+dir+"/rescue/").Replace(flag))
	}
	restart(rescue)
	c.Await(func(context.Context) error {
		if out, err := run(blocks[2]); err != nil || !strings.Contains(out, "Password updated") {
			return fmt.Errorf("%v: %s", err, out)
		}
		return nil
	})
	restart(usual)
	for _, member := range c.Members {
		if out := c.says(member, "", "--user", "root:found", "get", "key"); out != "key\nkept\n" || c.ctl(member, "", "--user", "root:lost", "get", "key").code == 0 {
			t.Errorf("%s answers %q, or takes the old password", member, out)
		}
	}
}
