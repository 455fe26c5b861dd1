package steward

import (
	"fmt"
	"os"
	"time"

	"veche/internal/sys/cpulimit"
)

// A steward shares its container's CPU limit with the job. Below one core, a busy job can starve it for seconds.

// starvedTTL is a TTL that usually outlasts that.
const starvedTTL = 10 * time.Second

func readCPULimit() cpulimit.Limit { return cpulimit.Read(os.DirFS("/")) }

// watchCPULimit warns of a small limit, and keeps history.cpu between one and two TTLs old, until the loop ends.
func (l *loop) watchCPULimit() {
	limit := readCPULimit()
	if mayStarve(limit, l.cfg.TTL) && !l.cfg.Local {
		l.cfg.Log.Warn("under this CPU limit, a busy job can starve its steward and lose its term; raise the limit, or set the TTL to 10 s",
			"cores", limit.Cores, "ttl", l.cfg.TTL)
	}
	for ; limit.Cores != 0; limit = readCPULimit() {
		earlier := limit
		select {
		case <-time.After(l.cfg.TTL):
			l.post(func() { l.history.cpu = earlier })
		case <-l.ctx.Done():
			return
		}
	}
}

func mayStarve(limit cpulimit.Limit, ttl time.Duration) bool {
	return limit.Cores != 0 && limit.Cores < 1 && ttl < starvedTTL
}

// throttling returns a clause for the reason of a term's end, or "" unless the kernel has throttled this process
// for some time between two readings.
func throttling(earlier, now cpulimit.Limit, least time.Duration) string {
	d := now.ThrottledSince(earlier)
	if d < least {
		return ""
	}
	return fmt.Sprintf("; the CPU limit of %g cores has throttled this container for %v, so raise that limit or the TTL",
		now.Cores, d)
}

// throttlingSoFar is throttling since the start of the container, for a process that has made no earlier reading.
func throttlingSoFar() string { return throttling(cpulimit.Limit{}, readCPULimit(), time.Second) }
