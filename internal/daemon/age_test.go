package daemon

import (
	"fmt"
	"os"
	"testing"
	"time"

	"veche/internal/dev/testenv"
	"veche/raft"
)

// Goal: an age counts only for its own cluster, so that a second recovery brings a new wait.
func TestAge_BelongsToOneCluster(t *testing.T) {
	dir, first, second := t.TempDir(), raft.ClusterID{1}, raft.ClusterID{2}
	testenv.Check(t, os.WriteFile(loadAge(dir, first).path, fmt.Appendf(nil, ageFormat(first), 60_000), 0o600))
	if own, other := loadAge(dir, first).read(), loadAge(dir, second).read(); own != time.Minute || other != 0 {
		t.Errorf("the cluster has the age %v, and its successor %v", own, other)
	}
}
