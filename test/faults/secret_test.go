//go:build faults && linux

package faults

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"veche/internal/dev/testenv"
)

// Goal: docs/elect/voters.md works as it stands there, beyond loopback. Method: run its commands on three machines,
// with a job that leaves a file.
func TestSecret_AsDocumented(t *testing.T) {
	text := testenv.PageText(t, "../../docs/elect/voters.md#start-three-machines")
	text = strings.ReplaceAll(text, "10.0.0.", "10.83.0.")
	blocks := regexp.MustCompile("(?s)```sh\n(.*?)```").FindAllStringSubmatch(text, -1)
	if len(blocks) != 2 {
		t.Fatalf("docs/elect/voters.md has %d blocks; this test is for 2", len(blocks))
	}
	d, w := documented{t: t, dir: t.TempDir()}, &wire{}
	testenv.Check(t, os.Symlink(testenv.Veche(t), filepath.Join(d.dir, "veche")))
	own := newMachine(t, w, clientMachine)
	d.run(own, clientMachine, blocks[0][1]+`printf '#!/bin/sh\necho $VECHE_TOKEN > ../token; exec sleep 600\n' > scheduler; chmod +x scheduler
for i in 1 2 3; do scp -r veche.secret 10.83.0.$i:; scp -r scheduler 10.83.0.$i:; done`)
	for i := range byte(3) {
		named := strings.NewReplacer("--name a", "--name "+"abc"[i:i+1], "~/", "")
		// In a PID namespace, so that the steward ends with the process that the test kills.
		d.start(w, i+1, "unshare --pid --kill-child --mount-proc "+strings.TrimSpace(named.Replace(blocks[1][1])))
	}
	d.run(own, clientMachine, "for i in {1..600}; do test -s ../token && break; sleep 0.1; done; test -s ../token")
}
