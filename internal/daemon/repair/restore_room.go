package repair

import (
	"context"
	"fmt"
	"io"
	"path/filepath"
	"runtime"
	"sort"

	"veche/internal/consensus/capacity"
	"veche/internal/daemon/cli"
	"veche/internal/daemon/config"
	"veche/internal/daemon/datadir"
	"veche/internal/daemon/server"
	"veche/internal/service/memory"
	"veche/internal/state/store"
	"veche/internal/state/values/scratch"
)

// restoreSlack is for the small files of a data directory, and for the last block of each file.
const restoreSlack = 256 << 10

// A restoreDisk is the file system of a restore before that writes. Its size is 0 if it is not known.
type restoreDisk struct {
	near        string // the data directory, or the nearest one above it that exists
	free, total int64
}

func (r *Restoration) measureDisk() restoreDisk {
	d := restoreDisk{near: r.Dir}
	if missing := firstMissing(r.Dir); missing != "" {
		d.near = filepath.Dir(missing)
	}
	if d.free, d.total = r.Platform.Space(d.near); datadir.Unfinished(r.Dir) {
		d.free += datadir.SizeOf(r.Dir) // the restore removes these files first
	}
	return d
}

// segment returns the size of the first file of the log.
func (d restoreDisk) segment() int64 { return capacity.DivideDisk(d.free).Segment }

// checkDisk refuses a restore whose data would take more bytes than are free.
func (r *Restoration) checkDisk(d restoreDisk, data int64) error {
	need := data + d.segment() + restoreSlack
	if r.SkipDiskCheck || d.total == 0 || need <= d.free {
		return nil
	}
	return cli.Failf("the disk is too small: the restore needs %d bytes (%s) in %s, and %d bytes (%s) are free; nothing was written. "+
		"Free space there, or name another --data-dir. If the file system compresses, add --skip-disk-check",
		need, sizeText(need), r.Dir, d.free, sizeText(d.free))
}

// checkImportDisk is checkDisk for data of etcd in a file of some size. The large values are on disk twice
// while the snapshot is written. Free pages may be most of the file, so the data are measured unless
// they certainly fit.
func (r *Restoration) checkImportDisk(ctx context.Context, d restoreDisk, data Import, fileBytes int64) error {
	if r.checkDisk(d, 2*fileBytes) == nil {
		return nil
	}
	defer runtime.GC() // so that only one store is in memory
	var large blankValues
	st, err := data.Load(ctx, &large)
	if err != nil {
		return Unusable(r.File, err)
	}
	return r.checkSnapshotFits(ctx, d, st, large.put)
}

// checkSnapshotFits is checkDisk for the snapshot of a store, and some more bytes.
func (r *Restoration) checkSnapshotFits(ctx context.Context, d restoreDisk, st *store.Store, more int64) error {
	snapshot := &Counted{Context: ctx, To: io.Discard, Progress: func(n int64) { r.Progress("measuring", n, 0) }}
	if err := st.WriteSnapshot(snapshot); err != nil {
		return Unusable(r.File, err)
	}
	return r.checkDisk(d, more+snapshot.n)
}

// blankValues count the bytes that are put, and return zeros. They serve to measure a snapshot.
type blankValues struct {
	scratch.None
	put   int64
	zeros []byte
}

func (b *blankValues) Put(_ store.ValueID, value []byte) error {
	if b.put += int64(len(value)); len(value) > len(b.zeros) {
		b.zeros = make([]byte, len(value))
	}
	return nil
}

func (b *blankValues) Get(id store.ValueID) ([]byte, error) { return b.zeros[:id.Size()], nil }

// serverLimit returns the memory that the server will have.
func (r *Restoration) serverLimit() memory.Limit {
	if r.ServerMemory > 0 {
		limit := memory.OfContainer(int64(r.ServerMemory))
		limit.Origin = "--server-memory"
		return limit
	}
	return memory.Find()
}

// checkServer refuses a store that the server could not load, and adds to from.warnings. The store must be
// the only one in this process, whose memory stands for the server's.
func (r *Restoration) checkServer(st *store.Store, from *source, d restoreDisk) error {
	defer runtime.KeepAlive(st)
	limit, data := r.serverLimit(), restoredSize{all: st.Size(), large: st.LargeSize(), history: st.HistorySize(), imported: from.tree}
	if !limit.Holds(max(min(data.large, capacity.Divide(limit.Bytes).Values)-scratch.Budget, 0)) {
		return cli.Failf("a server with %d MiB of memory cannot load the data in %s, and needs about %d MiB to load them and take puts; nothing was written. "+
			"If the server will have more memory than that, or runs on another machine, say how much: --server-memory=%[3]dMiB",
			limit.Fatal>>20, r.File, data.containerMiB())
	}
	if data.large > capacity.Divide(limit.Bytes).Values { // the first start copies them out of the snapshot
		if err := r.checkDisk(d, data.all+data.large+capacity.DivideDisk(d.free).Engine); err != nil {
			return err
		}
	}
	if from.raise > 0 { // that compacts the history at the first start
		data = restoredSize{all: data.all - data.history, large: data.large - st.LargeHistorySize()}
	}
	from.warnings += diskWarning(st.Size(), d) + data.warnings(limit)
	return nil
}

// A restoredSize is the size of a store, and two of its parts.
type restoredSize struct {
	all, large, history int64
	imported            bool // it is ZooKeeper's tree
}

// residentRoom returns by how much the store may grow in the memory of a server.
func (s restoredSize) residentRoom(limit memory.Limit) int64 {
	shares := capacity.Divide(limit.Bytes)
	return shares.Quota - shares.OfLarge(s.large, false) - (s.all - s.large)
}

// containerMiB returns the size of a container in which the store can grow by an eighth.
func (s restoredSize) containerMiB() int64 {
	const step = 16 // MiB
	return step * int64(1+sort.Search(1<<24, func(n int) bool {
		return s.residentRoom(memory.OfContainer(int64(n+1)*step<<20)) > (s.all-s.large)/8
	}))
}

// warnings returns a warning with a remedy if the memory or the default quota makes a server refuse puts.
func (s restoredSize) warnings(limit memory.Limit) (text string) {
	if room, resident := s.residentRoom(limit), s.all-s.large; room <= 0 {
		text += fmt.Sprintf("warning: the server will refuse puts for lack of memory. Keys and small values take %s, and its limit of %s (%s) allows %s.\n"+
			"  Give each server a container of %d MiB, or as much in GOMEMLIMIT. For a server on another machine, --server-memory checks its size.\n",
			sizeText(resident), sizeText(limit.Bytes), limit.Origin, sizeText(resident+room), s.containerMiB())
	}
	if s.all >= server.DefaultQuota {
		text += fmt.Sprintf("warning: with its default quota of %s, a server that is started as etcd will refuse puts. The store has %s.\n  Start each such server with --quota-backend-bytes=%d or more.\n",
			sizeText(server.DefaultQuota), sizeText(s.all), (s.all+s.all/8)>>30<<30+1<<30)
	}
	switch {
	case text == "":
	case s.imported:
		text += "  Or delete nodes once the server runs.\n"
	case s.history > 0:
		text += fmt.Sprintf("  Or make the store smaller once the server runs: veche compact frees %s, and more after veche del.\n", sizeText(s.history))
	default:
		text += "  Or make the store smaller once the server runs, with veche del and veche compact.\n"
	}
	return text
}

// diskWarning returns a warning if a disk lacks the room that a server needs for a store of some size.
func diskWarning(size int64, d restoreDisk) string {
	if d.total == 0 || size < storeOnDisk(d.free) {
		return ""
	}
	need := sort.Search(1<<30, func(n int) bool { return storeOnDisk(int64(n)<<20) > size+size/8 })
	return fmt.Sprintf("warning: the server may refuse puts for lack of disk, or fail to start. The store has %s, and the %s that were free allow %s.\n"+
		"  Give each server %d MiB on its volume.\n", sizeText(size), sizeText(d.free), sizeText(storeOnDisk(d.free)), need)
}

// storeOnDisk returns the size that a store may reach in some space, which must hold a second copy.
func storeOnDisk(available int64) int64 {
	size, _ := capacity.Volume{Free: available}.Capacity(capacity.Usage{}, config.DefaultLogBytes)
	return size
}

func sizeText(bytes int64) string { return cli.SizeText(uint64(max(bytes, 0))) }
