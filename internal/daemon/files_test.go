package daemon

import (
	"testing"

	"veche/internal/daemon/cli"
	"veche/internal/state/values/engine"
)

func TestPartFiles_LeavesRoomForTheLog(t *testing.T) {
	// Whatever the limit is, all that may be open at once is below it, and every
	// port can be used.
	for files := range 2 * fewFiles {
		s, ok := partFiles(files)
		switch {
		case ok != (files >= leastOpen):
			t.Fatalf("%d files: enough is %v", files, ok)
		case ok && (s.clients < 16 || s.http < 8 || s.peers < 2*cli.MaxMembers || s.values < engine.FilesMin || ownFiles+s.clients+s.http+s.peers+s.values > files):
			t.Fatalf("%d files are parted as %+v", files, s)
		}
	}
	if s, ok := partFiles(1 << 20); !ok || s.clients < 1_000_000 {
		t.Errorf("enough files are parted as %+v", s)
	}
}
