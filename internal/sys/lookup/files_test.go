package lookup

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"veche/internal/dev/testenv"
)

// Goal: the servers are those that the C library would ask. Method: a table of files. The empty one is missing.
func TestServers(t *testing.T) {
	const defaults = "127.0.0.1:53 [::1]:53"
	for text, want := range map[string]string{
		"":                       defaults,
		"search a\nnameserver\n": defaults,
		"nameserver db.test\n; nameserver ::2\nnameserver ::3#4":           "[::3]:53",
		"\ufeffnameserver 127.0.0.2\r\nnameserver ::2 # second\r\n":        "127.0.0.2:53 [::2]:53",
		"nameserver ::2\nnameserver ::3\nnameserver ::4\nnameserver ::5\n": "[::2]:53 [::3]:53 [::4]:53",
	} {
		f := Files{Conf: filepath.Join(t.TempDir(), "resolv.conf"), Port: 53}
		if text != "" {
			testenv.Check(t, os.WriteFile(f.Conf, []byte(text), 0o600))
		}
		if got := strings.Join(f.servers(), " "); got != want {
			t.Errorf("%q has the servers %s, want %s", text, got, want)
		}
	}
}
