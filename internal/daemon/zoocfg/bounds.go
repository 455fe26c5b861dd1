package zoocfg

import (
	"slices"
	"strings"
	"time"

	"veche/internal/daemon/cli"
	"veche/internal/protocols/zkapi"
	"veche/internal/state/zkwire"
)

const maxBuffer, containerInterval, whitelist = "jute.maxbuffer", "znode.container.checkIntervalMs", "4lw.commands.whitelist"

// ZooKeeper's defaults.
const defaultTickMillis, defaultConnections = 3000, 60

func millis(n int64) time.Duration { return time.Duration(n) * time.Millisecond }

// timeouts translates the range of session timeouts. Without zoo.cfg, it widens the default range to that of the sessions.
func (a *advice) timeouts(sessions map[int64]int32) {
	usual := cli.TimeRange{Min: zkapi.DefaultTimeoutMin, Max: zkapi.DefaultTimeoutMax}
	want := usual
	if a.config != "" {
		bound := func(key string, ticks int64) time.Duration {
			if n := a.number(key, -1); n != -1 {
				return millis(n)
			}
			return millis(ticks * a.number("tickTime", defaultTickMillis))
		}
		a.take("tickTime")
		want = cli.TimeRange{Min: bound("minSessionTimeout", 2), Max: bound("maxSessionTimeout", 20)}
	}
	var longest time.Duration
	for _, n := range sessions {
		timeout := millis(int64(n))
		if longest = max(longest, timeout); n > 0 && a.config == "" {
			want = cli.TimeRange{Min: min(want.Min, timeout), Max: max(want.Max, timeout)}
		}
	}
	got := cli.TimeRange{Max: min(max(want.Max, zkapi.TimeoutFloor), zkapi.TimeoutCeiling)}
	got.Min = min(max(want.Min, zkapi.TimeoutFloor), got.Max)
	if got != usual || a.config != "" {
		a.flag("zookeeper-session-timeout", &got)
	}
	if got != want {
		a.say(differs, "minSessionTimeout, maxSessionTimeout: sessions get %v instead of %v, also those that are resumed", &got, &want)
	}
	if kept := min(longest, zkapi.TimeoutCeiling); kept > got.Max {
		a.say(differs, "maxSessionTimeout: imported sessions keep up to %v, but new ones get at most %v. Another member may have had a higher setting", kept, got.Max)
	} else if kept > usual.Max {
		a.say(settled, "imported sessions keep their timeouts of up to %v, but new ones get at most %v without --zookeeper-session-timeout", kept, usual.Max)
	}
}

func raisesBuffer(value string) bool {
	n, err := parseNumber(maxBuffer, value)
	return err == nil && n > zkwire.FrameMax
}

func (a *advice) bounds() {
	a.buffer()
	if a.config != "" {
		a.flag("zookeeper-max-client-connections", max(a.number("maxClientCnxns", defaultConnections), 0))
	}
	if n := a.number(containerInterval, 0); n > 0 {
		a.flag("zookeeper-container-delay", millis(n))
	}
	a.commands()
}

// buffer translates the limit of a request. Unless that is set, it makes room for the largest value.
func (a *advice) buffer() {
	const mib = 1 << 20
	want := int64(zkwire.FrameMax)
	if a.tree.largest > want {
		want = (a.tree.largest/mib + 2) * mib // a request has more than its value
	}
	want = a.number(maxBuffer, want)
	got := min(max(want, zkapi.FrameFloor), zkapi.FrameCeiling)
	if got != zkwire.FrameMax {
		a.flag("zookeeper-max-buffer", got)
	}
	if got != want {
		a.say(differs, "%s: a request has up to %d bytes instead of %d, and a larger one costs its connection", maxBuffer, got, want)
	}
	if a.values[maxBuffer] == "" && got > zkwire.FrameMax {
		a.say(differs, "%s: no number was found for it, so --zookeeper-max-buffer is chosen to fit the largest value. Larger requests may be served than before", maxBuffer)
	}
	if a.tree.large.count > 0 {
		k := differs
		if got > a.tree.largest {
			k = settled
		}
		a.say(k, "values of 1 MiB or more are kept and can be read, but written only within --zookeeper-max-buffer. The largest has %d bytes (%v)", a.tree.largest, &a.tree.large)
	}
}

// commands translates the list of four-letter commands.
func (a *advice) commands() {
	var served []string
	for _, word := range cli.SplitList(a.take(whitelist)) {
		if zkapi.ServesCommand(word) {
			served = append(served, word)
		} else {
			a.say(differs, "%s: the command %q is not served", whitelist, word)
		}
	}
	if len(served) > 0 {
		a.flag("zookeeper-commands", strings.Join(served, ","))
	}
	if slices.Contains(served, "*") {
		a.say(differs, "%s: gtmk, stmk and hash are not served", whitelist)
	} else if a.config != "" {
		a.say(differs, "%s: the commands that show only figures and settings, like mntr and conf, always answer. Others need --zookeeper-commands", whitelist)
	}
}
