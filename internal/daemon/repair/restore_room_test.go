package repair

import (
	"strings"
	"testing"

	"veche/internal/service/memory"
	"veche/internal/state/store"
)

// Goal: each limit has its own warning, and the remedy that it names ends that warning.
func TestRestore_WarnsOfEachLimit(t *testing.T) {
	const mib, gib = 1 << 20, 1 << 30
	for name, x := range map[string]struct {
		size         restoredSize
		memory, disk int64
		want         string
	}{
		"fits":         {restoredSize{all: 10 * mib}, 256 * mib, 160 * mib, ""},
		"large values": {restoredSize{all: gib, large: gib - mib}, 256 * mib, 10 * gib, ""},
		"small keys":   {restoredSize{all: 200 * mib}, 256 * mib, 10 * gib, "lack of memory"},
		"small disk":   {restoredSize{all: 80 * mib}, gib, 160 * mib, "lack of disk"},
		"unknown disk": {restoredSize{all: 80 * mib}, gib, 0, ""},
		"quota":        {restoredSize{all: 4 * gib}, 64 * gib, 20 * gib, "--quota-backend-bytes=5368709120"},
		"etcd's quota": {restoredSize{all: 3 * gib}, 64 * gib, 100 * gib, "started as etcd"},
	} {
		disk := restoreDisk{free: x.disk, total: x.disk}
		text := diskWarning(x.size.all, disk) + x.size.warnings(memory.OfContainer(x.memory))
		if !strings.Contains(text, x.want) || strings.Count(text, "warning:") != min(len(x.want), 1) {
			t.Errorf("%s: want %q, got %q", name, x.want, text)
		}
		if text := x.size.warnings(memory.OfContainer(x.size.containerMiB() * mib)); strings.Contains(text, "lack of memory") {
			t.Errorf("%s: the remedy leaves %q", name, text)
		}
	}
}

// Goal: history causes no warning if the first start compacts it.
func TestRestore_CountsOnlyTheHistoryThatStays(t *testing.T) {
	r, st := &Restoration{ServerMemory: 1 << 30}, store.New()
	for key := make([]byte, 1<<20); (restoredSize{all: st.Size()}).residentRoom(r.serverLimit()) > 0; {
		st.Execute(&store.Command{Put: &store.Put{Key: key}})
	}
	for raise, warns := range []bool{true, false} {
		from := &source{raise: int64(raise)}
		if err := r.checkServer(st, from, restoreDisk{}); err != nil || strings.Contains(from.warnings, "veche compact frees") != warns || (from.warnings != "") != warns {
			t.Errorf("with a raise of %d the warnings are %q: %v", raise, from.warnings, err)
		}
	}
}
