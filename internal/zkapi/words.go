package zkapi

import (
	"fmt"
	"net"
	"strings"

	"veche/raft"
)

// protocolVersion is the release of ZooKeeper whose behaviour is followed. Clients choose their features by it.
const protocolVersion = "3.9.0-veche"

const notServing = "This ZooKeeper instance is not currently serving requests\n" // scripts look for these words

// answerWord returns the answer to a four-letter command, or nothing for bytes that are none.
func (f *Front) answerWord(word string) string {
	switch word {
	case "ruok":
		return "imok"
	case "envi":
		return fmt.Sprintf("Environment:\nzookeeper.version=%s\nveche.version=%s\n", protocolVersion, f.cfg.Version)
	case "conf":
		_, port, _ := net.SplitHostPort(f.address.String()) // a unix socket has none
		return fmt.Sprintf("clientPort=%s\nminSessionTimeout=%d\nmaxSessionTimeout=%d\n", port, f.cfg.TimeoutMin.Milliseconds(), f.cfg.TimeoutMax.Milliseconds())
	case "isro", "srvr", "stat", "mntr":
		return f.report(word)
	}
	if strings.Trim(word, "abcdefghijklmnopqrstuvwxyz") != "" {
		return ""
	}
	return word + " is not executed because it is not in the whitelist.\n"
}

// mode returns this member's role in ZooKeeper's words, or "" unless it serves.
func (f *Front) mode() string {
	switch st := f.cfg.Service.State(); {
	case st.KnownLeader() == 0 || st.Replaying || st.NoRoom || st.Removed || st.HaltReason() != "":
		return ""
	case st.Role == raft.Leader:
		return "leader"
	case st.IsLearner(st.Self):
		return "observer"
	}
	return "follower"
}

func (f *Front) report(word string) string {
	mode := f.mode()
	switch {
	case word == "isro" && mode == "":
		return "null"
	case word == "isro":
		return "rw"
	case mode == "":
		return notServing
	}
	t := f.cfg.Service.Tree()
	connections, watches := f.Counts()
	if word == "mntr" {
		return fmt.Sprintf("zk_version\t%s\nzk_server_state\t%s\nzk_packets_received\t%d\nzk_packets_sent\t%d\nzk_num_alive_connections\t%d\n"+
			"zk_znode_count\t%d\nzk_watch_count\t%d\nzk_approximate_data_size\t%d\nzk_global_sessions\t%d\n",
			protocolVersion, mode, f.received.Load(), f.sent.Load(), connections, t.Nodes, watches, t.Size, t.Sessions)
	}
	return fmt.Sprintf("Zookeeper version: %s\nReceived: %d\nSent: %d\nConnections: %d\nZxid: %#x\nMode: %s\nNode count: %d\n",
		protocolVersion, f.received.Load(), f.sent.Load(), connections, t.Zxid, mode, t.Nodes)
}
