package zkapi

import (
	"bufio"
	"context"
	"math"
	"net"
	"runtime"
	"slices"
	"strconv"
	"strings"

	"veche/internal/state/store"
	"veche/raft"
)

// protocolVersion is the release of ZooKeeper whose behaviour is followed. Clients choose their features by it.
const protocolVersion = "3.9.0-veche"

// fullVersion has a date because agents need one, in the form that old and new ones read.
const fullVersion = protocolVersion + ", built on 01/01/1970 00:00 GMT"

const notServing = "This ZooKeeper instance is not currently serving requests\n" // scripts look for these words

// ZooKeeper's four-letter commands are always on, on if Settings.Commands has them, or never.
var (
	openWords     = []string{"conf", "envi", "isro", "mntr", "ruok", "srvr", "stat"}
	optionalWords = []string{"cons", "crst", "dirs", "dump", "srst", "wchc", "wchp", "wchs"}
	unservedWords = []string{"gtmk", "hash", "stmk"}
)

// ServesCommand reports whether an item of Settings.Commands means anything.
func ServesCommand(word string) bool {
	return word == "*" || slices.Contains(openWords, word) || slices.Contains(optionalWords, word)
}

// Allows reports whether a four-letter command is answered.
func (s *Settings) Allows(word string) bool {
	listed := slices.Contains(s.Commands, word) || slices.Contains(s.Commands, "*")
	return slices.Contains(openWords, word) || listed && slices.Contains(optionalWords, word)
}

// answerWord answers a four-letter command. Bytes that are none get no answer.
func (c *conn) answerWord(word string) {
	p := printout{bufio.NewWriterSize(c.socket, idleBytes)}
	switch {
	case word == "ruok":
		p.printf("imok")
	case word == "envi":
		p.printf("Environment:\nzookeeper.version=%s\nveche.version=%s\nos.name=%s\nos.arch=%s\n",
			fullVersion, c.cfg.Version, strings.ToUpper(runtime.GOOS[:1])+runtime.GOOS[1:], runtime.GOARCH)
	case word == "conf":
		c.printSettings(p)
	case c.cfg.Allows(word):
		c.report(p, word)
	case slices.Contains(optionalWords, word):
		c.warn("a four-letter command is refused; add "+word+" to --zookeeper-commands to allow it", "client", c.socket.From.Addr)
		fallthrough
	case slices.Contains(unservedWords, word):
		p.printf("%s is not executed because it is not in the whitelist.\n", word)
	}
	if p.w.Flush() == nil {
		c.in.drain()
	}
}

// printSettings answers conf. Solr takes an empty value for an error, and the id must fit Java's long.
func (f *Front) printSettings(p printout) {
	st, peerType := f.cfg.Service.State(), 0
	if st.IsLearner(st.Self) {
		peerType = 1
	}
	p.printf("clientPort=%d\nsecureClientPort=%d\nmaxClientCnxns=%d\n", firstPort(f.cfg.Address), firstPort(f.cfg.TLSAddress), f.cfg.ClientConnsMax)
	p.printf("minSessionTimeout=%d\nmaxSessionTimeout=%d\n", f.cfg.TimeoutMin.Milliseconds(), f.cfg.TimeoutMax.Milliseconds())
	p.printf("clientPortListenBacklog=-1\nserverId=%d\npeerType=%d\n", uint64(st.Self)&math.MaxInt64, peerType)
}

// firstPort returns the first port in a list of addresses, or -1.
func firstPort(addresses string) int {
	for address := range strings.SplitSeq(addresses, ",") {
		_, port, _ := net.SplitHostPort(address[strings.LastIndexByte(address, '/')+1:]) // a unix socket has none
		if n, err := strconv.Atoi(port); err == nil {
			return n
		}
	}
	return -1
}

// mode returns this member's role in ZooKeeper's words, or "" unless it serves.
func (f *Front) mode() string {
	switch st := f.cfg.Service.State(); {
	case st.KnownLeader() == 0 || st.Replaying || st.NoRoom || st.Verdict.Away || st.Removed || st.HaltReason() != "":
		return ""
	case st.Role == raft.Leader:
		return "leader"
	case st.IsLearner(st.Self):
		return "observer"
	}
	return "follower"
}

// hasCaughtUp reports whether this member has the tree. One that has just started knows its leader before that, so a read waits for it.
// Later no read is made, since monitors must get their figures also while requests are stuck.
func (f *Front) hasCaughtUp(ctx context.Context) bool {
	if !f.caughtUp.Load() && f.cfg.Service.Read(ctx, false, func(*store.Store) error { return nil }) == nil {
		f.caughtUp.Store(true)
	}
	st := f.cfg.Service.State()
	return f.caughtUp.Load() && st.Receiving == nil && st.Loading == nil
}

// report answers the commands that need a member that serves.
func (c *conn) report(p printout, word string) {
	mode := c.mode()
	if mode == "" || !c.hasCaughtUp(c.socket.Open) {
		if word == "isro" {
			p.printf("null")
		} else {
			p.printf(notServing)
		}
		return
	}
	switch word {
	case "isro":
		p.printf("rw")
	case "srvr", "stat":
		c.printSummary(p, word, mode)
	case "mntr":
		c.printFigures(p, mode)
	case "dirs":
		p.printf("datadir_size: %d\nlogdir_size: %d\n", c.cfg.Service.StoreFigures().Size, c.cfg.Service.State().LogBytes)
	case "cons":
		c.listConns(p, false)
		p.printf("\n")
	case "dump":
		c.inTurn(c.dump)
	case "wchs":
		c.countWatches(p)
	case "wchc":
		c.inTurn(c.listWatchesBySession)
	case "wchp":
		c.inTurn(c.listWatchesByPath)
	case "crst":
		for other := range c.conns {
			other.tally.reset()
		}
		p.printf("Connection stats reset.\n")
	case "srst":
		c.traffic.reset()
		p.printf("Server stats reset.\n")
	}
}

var peerStates = map[string]string{"leader": "leading", "follower": "following", "observer": "observing"}

func (f *Front) printFigures(p printout, mode string) {
	p.printf("zk_version\t%s\nzk_server_state\t%s\nzk_peer_state\t%s - broadcast\n", fullVersion, mode, peerStates[mode])
	for _, figure := range f.Figures() {
		digits := 0
		if figure.Name == "avg_latency" { // also if it is whole, since Telegraf takes the type of a field from its form
			digits = 3
		}
		p.printf("zk_%s\t%.*f\n", figure.Name, digits, figure.Value)
	}
}

// printSummary answers srvr and stat. Monitors take the lines by their position. Since stat is always on, it lists clients only if cons does.
func (c *conn) printSummary(p printout, word, mode string) {
	p.printf("Zookeeper version: %s\n", fullVersion)
	if word == "stat" {
		if p.printf("Clients:\n"); c.cfg.Allows("cons") {
			c.listConns(p, true)
		}
		p.printf("\n")
	}
	t := c.cfg.Service.Tree()
	connections, _ := c.Counts()
	least, mean, most := c.traffic.latencies()
	p.printf("Latency min/avg/max: %d/%.3f/%d\nReceived: %d\nSent: %d\nConnections: %d\nOutstanding: %d\nZxid: %#x\nMode: %s\nNode count: %d\n",
		least, mean, most, c.traffic.requests(), c.traffic.sent.Load(), connections, c.traffic.outstanding(), t.Zxid, mode, t.Nodes)
	if mode == "leader" {
		p.printf("Proposal sizes last/min/max: -1/-1/-1\n") // as in ZooKeeper while none is measured
	}
}
