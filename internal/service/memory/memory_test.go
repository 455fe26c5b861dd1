package memory

import (
	"fmt"
	"io"
	"io/fs"
	"math"
	"os"
	"runtime"
	"runtime/debug"
	"strings"
	"testing"
	"testing/fstest"

	"veche/internal/consensus/capacity"
)

// Goal: the container's bound is found, whichever way it is told. Method: the files of both
// versions of control groups, as hosts and containers show them.
func TestGroupLimit_OfAnyContainer(t *testing.T) {
	const v1, v2, mounts = "sys/fs/cgroup/memory/", "sys/fs/cgroup/", "proc/self/mountinfo"
	for _, c := range []struct {
		name, groups string
		files        map[string]string
		want         int64
	}{
		{"no groups", "", nil, 0},
		{"2, in a container", "0::/\n", map[string]string{v2 + "memory.max": "1000\n"}, 1000},
		{"2, without a bound", "0::/\n", map[string]string{v2 + "memory.max": "max\n"}, 0},
		{"2, throttled", "0::/\n", map[string]string{v2 + "memory.max": "max\n", v2 + "memory.high": "800\n"}, 800},
		{"2, bounded further up", "0::/a/b\n", map[string]string{v2 + "a/b/memory.max": "max\n", v2 + "a/memory.max": "900\n"}, 900},
		{"1, by the host's path", "4:memory:/docker/1\n3:cpu:/\n", map[string]string{v1 + "memory.limit_in_bytes": "1000\n"}, 1000},
		{"1, without a bound", "4:memory:/\n0::/\n", map[string]string{v1 + "memory.limit_in_bytes": "9223372036854771712\n"}, 0},
		{"1, the smallest counts", "4:memory:/a\n", map[string]string{v1 + "memory.limit_in_bytes": "2000\n", v1 + "a/memory.limit_in_bytes": "3000\n"}, 2000},
		{"1, with other controllers", "4:cpu,memory:/a\n", map[string]string{
			mounts: "40 36 0:36 / /sys/fs/cgroup/cpu,memory rw shared:5 - cgroup cgroup rw,cpu,memory\n", v2 + "cpu,memory/a/memory.limit_in_bytes": "1000\n",
		}, 1000},
		{"1, mounted from a parent", "4:memory:/docker/1/a\n", map[string]string{
			mounts: "40 36 0:36 /docker/1 /my\\040groups rw - cgroup none rw,memory\n", "my groups/a/memory.limit_in_bytes": "1000\n",
		}, 1000},
		{"2, beside 1", "3:cpu:/b\n0::/a\n", map[string]string{
			mounts: "41 36 0:37 / /sys/fs/cgroup/cpu rw - cgroup cgroup rw,cpu\n42 36 0:38 / /sys/fs/cgroup/unified rw - cgroup2 cgroup2 rw\n", v2 + "unified/a/memory.max": "700\n",
		}, 700},
		{"nonsense", "memory\n4:memory:/../..\n", map[string]string{v1 + "memory.limit_in_bytes": "-5\n"}, 0},
	} {
		root := fstest.MapFS{"proc/self/cgroup": {Data: []byte(c.groups)}}
		for name, text := range c.files {
			root[name] = &fstest.MapFile{Data: []byte(text)}
		}
		if got, err := groupLimit(root, groupMounts(root)); got != c.want || err != nil {
			t.Errorf("%s: %d (%v), want %d", c.name, got, err, c.want)
		}
	}
}

func TestLeast_OfAllOrigins(t *testing.T) {
	for _, c := range []struct {
		variable, group, machine int64
		want                     Limit
	}{
		{0, 0, 0, Limit{math.MaxInt64, FromNothing, 0, nil}},
		{0, 0, 4000, Limit{3000, FromMachine, 4000, nil}},
		{0, 1000, 4000, Limit{900, FromGroup, 1000, nil}},
		{0, 8000, 4000, Limit{3000, FromMachine, 4000, nil}},
		{500, 1000, 4000, Limit{500, FromVariable, 1000, nil}},
		{1000, 1000, 4000, Limit{900, FromGroup, 1000, nil}},
		{math.MaxInt64, 0, 4000, Limit{3000, FromMachine, 4000, nil}}, // GOMEMLIMIT=off
	} {
		if got := least(c.variable, c.group, c.machine); got != c.want {
			t.Errorf("%+v: %+v", c, got)
		}
	}
}

func TestEnforce_TellsTheGarbageCollector(t *testing.T) {
	defer debug.SetMemoryLimit(debug.SetMemoryLimit(-1))
	t.Setenv("GOMEMLIMIT", "")
	if l := Enforce(); l.Bytes-capacity.Divide(l.Bytes).Engine != debug.SetMemoryLimit(-1) || l.Origin == FromVariable || runtime.GOOS == "linux" && l.Fatal == 0 {
		t.Errorf("%+v, and Go's limit is %d", l, debug.SetMemoryLimit(-1))
	}
	debug.SetMemoryLimit(64 << 20) // as Go does with the variable
	t.Setenv("GOMEMLIMIT", "64MiB")
	if l := Enforce(); l.Bytes != 64<<20 || l.Origin != FromVariable {
		t.Errorf("with GOMEMLIMIT: %+v", l)
	}
}

// Goal: the runtime, the copies of a Limit and its Loan follow a container that is resized, but neither a file
// that cannot be read nor a limit beyond GOMEMLIMIT. Method: change the file of the group.
func TestRefresh_FollowsTheContainer(t *testing.T) {
	defer debug.SetMemoryLimit(debug.SetMemoryLimit(4 << 30))
	t.Setenv("GOMEMLIMIT", "4GiB")
	file := &fstest.MapFile{Data: []byte("2000000000")}
	root := fstest.MapFS{"proc/self/cgroup": {Data: []byte("0::/\n")}, "sys/fs/cgroup/memory.max": file}
	limit := enforce(root)
	loan := limit.NewLoan()
	for _, c := range []struct {
		name    string
		file    fstest.MapFile
		changed bool
		bytes   int64
	}{
		{"the same", *file, false, 1_800_000_000},
		{"smaller", fstest.MapFile{Data: []byte("1000000000")}, true, 900_000_000},
		{"unreadable", fstest.MapFile{Mode: fs.ModeDir}, false, 900_000_000},
		{"larger", fstest.MapFile{Data: []byte("3000000000")}, true, 2_700_000_000},
		{"lifted", fstest.MapFile{Data: []byte("max")}, true, 4 << 30},
	} {
		*file = c.file
		changed, shares := limit.refresh(root, groupMounts(root)), capacity.Divide(c.bytes)
		if goLimit := debug.SetMemoryLimit(-1); changed != c.changed || limit.Now().Bytes != c.bytes || loan.Capacity() != shares.Quota ||
			goLimit > c.bytes || goLimit < c.bytes-shares.Engine {
			t.Errorf("%s: changed is %v, with %+v, a capacity of %d, and %d for Go", c.name, changed, limit.Now(), loan.Capacity(), goLimit)
		}
	}
}

// Memory that malloc keeps outside of Go's heap is taken from the limit of the runtime.
func TestTellRuntime_LeavesRoomForMalloc(t *testing.T) {
	defer debug.SetMemoryLimit(debug.SetMemoryLimit(-1))
	const outside = 1 << 30
	pages := (inUse() + outside) / int64(os.Getpagesize())
	limit := OfContainer(10 << 30)
	limit.tellRuntime(outsideGo(fstest.MapFS{"proc/self/statm": {Data: fmt.Appendf(nil, "9 %d 1000 1 0 1 0\n", pages+1000)}}))
	if left := limit.Bytes - debug.SetMemoryLimit(-1); left < outside/10*9 || left > outside/10*11 || outsideGo(fstest.MapFS{}) != 0 {
		t.Errorf("%d bytes are left for malloc", left)
	}
}

// A Load ends before the fatal size, but not for garbage.
func TestLoad_EndsBeforeMemoryDoes(t *testing.T) {
	const data = 128 << 20
	for _, keep := range []bool{false, true} {
		debug.FreeOSMemory()
		limit := Limit{Fatal: inUse() + data/4}
		r := limit.Begin().Reader(io.LimitReader(zeros{}, data))
		var kept [][]byte
		var err error
		for err == nil {
			piece := make([]byte, 32<<10)
			if _, err = io.ReadFull(r, piece); keep {
				kept = append(kept, piece)
			}
		}
		if used := inUse(); used > limit.Fatal || keep != strings.Contains(err.Error(), "give it about") {
			t.Errorf("%d pieces are kept in %d of %d bytes: %v", len(kept), used, limit.Fatal, err)
		}
		runtime.KeepAlive(kept)
	}
}

type zeros struct{}

func (zeros) Read(p []byte) (int, error) { return len(p), nil }
