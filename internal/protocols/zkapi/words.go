package zkapi

import (
	"context"
	"fmt"
	"net"
	"strconv"
	"strings"

	"veche/raft"
	"veche/store"
)

// protocolVersion is the release of ZooKeeper whose behaviour is followed. Clients choose their features by it.
const protocolVersion = "3.9.0-veche"

const notServing = "This ZooKeeper instance is not currently serving requests\n" // scripts look for these words

// answerWord returns the answer to a four-letter command, or nothing for bytes that are none.
func (f *Front) answerWord(ctx context.Context, word string) string {
	switch word {
	case "ruok":
		return "imok"
	case "envi":
		return fmt.Sprintf("Environment:\nzookeeper.version=%s\nveche.version=%s\n", protocolVersion, f.cfg.Version)
	case "conf":
		_, port, _ := net.SplitHostPort(f.address.String()) // a unix socket has none
		return fmt.Sprintf("clientPort=%s\nminSessionTimeout=%d\nmaxSessionTimeout=%d\n", port, f.cfg.TimeoutMin.Milliseconds(), f.cfg.TimeoutMax.Milliseconds())
	case "isro", "srvr", "stat", "mntr":
		return f.report(ctx, word)
	}
	if strings.Trim(word, "abcdefghijklmnopqrstuvwxyz") != "" {
		return ""
	}
	return word + " is not executed because it is not in the whitelist.\n"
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

func (f *Front) report(ctx context.Context, word string) string {
	mode := f.mode()
	if mode != "" && !f.hasCaughtUp(ctx) {
		mode = ""
	}
	switch {
	case word == "isro" && mode == "":
		return "null"
	case word == "isro":
		return "rw"
	case mode == "":
		return notServing
	}
	if word != "mntr" {
		return f.summary(word, mode)
	}
	text := fmt.Appendf(nil, "zk_version\t%s\nzk_server_state\t%s\n", protocolVersion, mode)
	for _, figure := range f.Figures() {
		text = fmt.Appendf(text, "zk_%s\t%s\n", figure.Name, strconv.FormatFloat(figure.Value, 'f', -1, 64))
	}
	return string(text)
}

// summary answers srvr and stat. Monitors take the lines by their position. The list of clients is empty, since anybody may ask.
func (f *Front) summary(word, mode string) string {
	clients := ""
	if word == "stat" {
		clients = "Clients:\n\n"
	}
	t := f.cfg.Service.Tree()
	connections, _ := f.Counts()
	least, mean, most := f.traffic.latencies()
	return fmt.Sprintf("Zookeeper version: %s\n%sLatency min/avg/max: %d/%.3f/%d\nReceived: %d\nSent: %d\nConnections: %d\nOutstanding: %d\nZxid: %#x\nMode: %s\nNode count: %d\n",
		protocolVersion, clients, least, mean, most, f.traffic.received.Load(), f.traffic.sent.Load(), connections, f.traffic.outstanding(), t.Zxid, mode, t.Nodes)
}
