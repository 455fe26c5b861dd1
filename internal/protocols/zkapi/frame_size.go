package zkapi

import (
	"veche/internal/service/listen"
	"veche/internal/state/zkwire"
)

// Only the member that receives a request checks its size. Every release with a tree applies commands of
// FrameCeiling, so members with different settings keep the same tree.

// frameLimit returns the size of the largest record that a member reads. Its memory limits only a setting above the default.
func frameLimit(setting int, m *listen.Memory) int {
	return int(min(int64(setting), max(m.Requests.Limit()/framePart, zkwire.FrameMax)))
}

// takesParts reports whether there is memory for a multi, whose parts may take ten times their size once they are decoded.
func (in *input) takesParts(n int) bool {
	if int64(n) > max(in.memory.Requests.Limit()/partBytes, partsAlways) {
		in.memory.Refusals.Add(listen.LimitRequestMemory, in.socket.From.Addr)
		return false
	}
	return true
}

// warnOfFrameLimit logs it if the memory does not allow the setting.
func (f *Front) warnOfFrameLimit() {
	if limit := frameLimit(f.cfg.FrameMax, f.cfg.Memory); limit < f.cfg.FrameMax {
		f.cfg.Log.Warn("this member has too little memory for --zookeeper-max-buffer, and takes only smaller requests", "given", f.cfg.FrameMax, "bytes", limit)
	}
}
