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
			"needs --ephemeral; candidates that keep": "--peers=dns:app.test:7000",
			"--expect needs --ephemeral":              "LIST --expect=3",
			"--dns-delay needs":                       "--ephemeral LIST --dns-delay=5s",
			"--ephemeral needs --peers or --join":     "--ephemeral --endpoints=" + a.PeerAddr(),
			"at most 10s":                             "--ephemeral LIST --ttl=11s",
			"--expect is 0":                           "--ephemeral LIST --expect=0",
			"--expect is -1":                          "--ephemeral LIST --expect=-1",
			"lists only 3":                            "--ephemeral LIST --expect=4",
			"is not in --peers":                       "--ephemeral LIST --name=",
			"dns:NAME:PORT":                           "--ephemeral --peers=dns:app.test",
			"kubernetes:app:7000 needs --ephemeral":   "--peers=kubernetes:app:7000",
			"form kubernetes:LEASE:PORT":              "--ephemeral --peers=kubernetes:app",
			"have no use with --peers kubernetes":     "--ephemeral --peers=kubernetes:app:7000 --expect=3",
			"--dns-delay is 0s":                       "--ephemeral --peers=dns:app.test:7000 --dns-delay=0s",
			"VECHE_SECRET":                            "--ephemeral --peers=dns:app.test:7000",
			"write dns:app.test:7000":                 "--ephemeral --peers=app.test:7000",
			"give a name that lists all":              "--ephemeral --join=dns:app.test:7000",
			"exclude each other":                      "--ephemeral LIST --join=" + a.PeerAddr(),
			"--advertise-client has no use":           "--ephemeral LIST --name=a --advertise-client=" + b.PeerAddr(),
			"name one with --data-dir":                "--ephemeral LIST --name=a --data-dir=FILE",

			"form kubernetes:LEASE":             "--witness=app",
			"without a port":                    "--witness=kubernetes:app:7000",
			"--witness is empty":                "--witness=",
			"--witness-timeout needs":           "LIST --witness-timeout=20s",
			"it must be from 5s to 24h":         "--witness=kubernetes:app --witness-timeout=1s",
			"--witness and --peers exclude":     "--witness=kubernetes:app LIST",
			"--witness and --local exclude":     "--witness=kubernetes:app --local",
			"no use with a witness":             "--witness=kubernetes:app --expect=3",
			"at which the others reach":         "--witness=kubernetes:app --advertise-peer=0.0.0.0:7000",
			"needs a fixed port":                "--witness=kubernetes:app --listen-peer=127.0.0.1:0",
			"one secret in VECHE_SECRET":        "--witness=kubernetes:app",
			"a Lease can be used only in a pod": "--witness=kubernetes:app --listen-peer=" + a.PeerAddr(),

			"an IP address of this pod": "--ephemeral --peers=kubernetes:app:7000 --advertise-peer=127.0.0.1:7001",
			"it must be the IP address": "--ephemeral --peers=dns:app.test:7000 --advertise-peer=host:7000",
			"to dial the port 7000":     "--ephemeral --peers=dns:app.test:7000 --listen-peer=127.0.0.1:7005",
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
