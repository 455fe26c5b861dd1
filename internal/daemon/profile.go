package daemon

import (
	"bytes"
	"context"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"runtime/pprof"
	"time"
)

// profilePiece is the length of one CPU profile. Benchmarks kill their servers, which loses the last.
const profilePiece = 2 * time.Second

// profileCPU writes one CPU profile after the other into dir until ctx ends. go tool pprof merges them.
func profileCPU(ctx context.Context, dir string, log *slog.Logger) {
	for n := 0; ctx.Err() == nil; n++ {
		var profile bytes.Buffer
		err := pprof.StartCPUProfile(&profile)
		if err == nil {
			select {
			case <-time.After(profilePiece):
			case <-ctx.Done():
			}
			pprof.StopCPUProfile()
			err = os.WriteFile(filepath.Join(dir, fmt.Sprintf("%d-%d.pprof", os.Getpid(), n)), profile.Bytes(), 0o600)
		}
		if err != nil {
			log.Warn("cannot write a CPU profile", "err", err)
			return
		}
	}
}
