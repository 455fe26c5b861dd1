package bench

import (
	"bytes"
	"fmt"
	"os"
	"strconv"
	"strings"
	"time"

	"golang.org/x/sys/unix"
)

// usage is what processes have used, all together.
type usage struct {
	cpu    time.Duration // in steps of 10 ms, unless the clock of the process can be read
	memory uint64        // bytes, without pages of files, which the kernel can take back
}

// usageOf returns what running processes have used since their start.
func usageOf(pids []int) (sum usage, err error) {
	for _, pid := range pids {
		stat, err := os.ReadFile(fmt.Sprintf("/proc/%d/stat", pid))
		if err != nil {
			return sum, fmt.Errorf("read what a server uses, which needs Linux and a server that runs: %w", err)
		}
		status, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", pid))
		if err != nil {
			return sum, err
		}
		one, err := parseUsage(stat, status)
		if err != nil {
			return sum, fmt.Errorf("read what process %d uses: %w", pid, err)
		}
		var exact unix.Timespec
		if unix.ClockGettime(int32(^pid<<3|2), &exact) == nil { // the id that clock_getcpuclockid(3) returns
			one.cpu = time.Duration(exact.Nano())
		}
		sum.cpu, sum.memory = sum.cpu+one.cpu, sum.memory+one.memory
	}
	return sum, nil
}

// parseUsage reads the files of /proc that proc_pid_stat(5) and proc_pid_status(5) describe.
func parseUsage(stat, status []byte) (u usage, err error) {
	const tick = 10 * time.Millisecond
	fields := strings.Fields(string(stat[bytes.LastIndexByte(stat, ')')+1:])) // the name may have spaces
	if len(fields) < 13 {
		return u, fmt.Errorf("stat is %q", stat)
	}
	var user, system uint64
	if _, err := fmt.Sscan(fields[11]+" "+fields[12], &user, &system); err != nil {
		return u, err
	}
	u.cpu = time.Duration(user+system) * tick
	_, after, _ := bytes.Cut(status, []byte("\nRssAnon:"))
	if _, err := fmt.Sscan(string(after), &u.memory); err != nil {
		return u, fmt.Errorf("find RssAnon: %w", err)
	}
	u.memory <<= 10 // it is in KiB
	return u, nil
}

// raisePeaks raises each server's peak to the anonymous memory that it has now, if it runs.
func (c *kvCluster) raisePeaks(peaks []uint64) {
	for i, pid := range c.pids() {
		if u, err := usageOf([]int{pid}); err == nil {
			peaks[i] = max(peaks[i], u.memory)
		}
	}
}

// processWritten returns the sum of the processes' write_bytes, as in proc_pid_io(5); 0 if the
// kernel does not count them. See diskWritten for how far it can be trusted.
func processWritten(pids []int) (sum uint64) {
	for _, pid := range pids {
		text, _ := os.ReadFile(fmt.Sprintf("/proc/%d/io", pid))
		_, after, _ := bytes.Cut(text, []byte("\nwrite_bytes:"))
		var n uint64
		if _, err := fmt.Sscan(string(after), &n); err == nil {
			sum += n
		}
	}
	return sum
}

// diskWritten returns how many bytes the disk that holds dir has been given since the machine
// started, by all programs; 0 if it has no such counter. The counters of single processes can be
// far too high: since Linux 6.16 they count up to 2 MiB for each sync of a byte on ext4.
func diskWritten(dir string) uint64 {
	var st unix.Stat_t
	text, err := os.ReadFile("/proc/diskstats")
	if err != nil || unix.Stat(dir, &st) != nil {
		return 0
	}
	return parseDisk(string(text), unix.Major(uint64(st.Dev)), unix.Minor(uint64(st.Dev)))
}

// parseDisk reads what Linux's Documentation/admin-guide/iostats.rst describes.
func parseDisk(text string, major, minor uint32) uint64 {
	for line := range strings.Lines(text) {
		f := strings.Fields(line)
		if len(f) > 9 && f[0] == fmt.Sprint(major) && f[1] == fmt.Sprint(minor) {
			sectors, _ := strconv.ParseUint(f[9], 10, 64)
			return sectors * 512
		}
	}
	return 0
}
