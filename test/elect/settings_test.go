package elect

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"veche/internal/daemon/cli"
	"veche/internal/dev/testbed"
	"veche/internal/dev/testenv"
)

// Goal: a wrong setting is named before anything starts.
func TestEphemeral_WrongSettings(t *testing.T) {
	t.Parallel()
	testbed.Virtual(t, 0, func(bed *testbed.Cluster) {
		a, b, c := bed.Add("a"), bed.Add("b"), bed.Add("c")
		list, file := "--peers="+testbed.List(a, b, c), filepath.Join(bed.TempDir(), "file")
		testenv.Check(bed, os.WriteFile(file, nil, 0o600))
		for cause, flags := range map[string]string{
			"--ephemeral needs --witness": "--ephemeral --endpoints=" + a.PeerAddr(),
			"at most 10s":                 "--witness=kubernetes:app --ttl=11s",

			"form kubernetes:LEASE":             "--witness=app",
			"without a port":                    "--witness=kubernetes:app:7000",
			"--witness is empty":                "--witness=",
			"--witness-timeout needs":           "LIST --witness-timeout=20s",
			"it must be from 5s to 24h":         "--witness=kubernetes:app --witness-timeout=1s",
			"--witness and --peers exclude":     "--witness=kubernetes:app LIST",
			"--witness and --local exclude":     "--witness=kubernetes:app --local",
			"at which the others reach":         "--witness=kubernetes:app --advertise-peer=0.0.0.0:7000",
			"needs a fixed port":                "--witness=kubernetes:app --listen-peer=127.0.0.1:0",
			"one secret in VECHE_SECRET":        "--witness=kubernetes:app",
			"a Lease can be used only in a pod": "--witness=kubernetes:app --listen-peer=" + a.PeerAddr(),
		} {
			words := strings.Fields(flags)
			for k, word := range words {
				words[k] = strings.NewReplacer("LIST", list, "FILE", file).Replace(word)
			}
			a.Elect(words...)
			a.MustExitWith(cli.Usage, cause)
		}
	})
}
