package host

// TryRead is Read without any wait, and reports whether it has called fn. It does so if this member is the only
// voter, leads, and has applied all that is committed. No entry is applied while fn runs.
func (h *Host) TryRead(fn func(StateMachine)) bool {
	if h.soleCommit.Load() == 0 || !h.machine.TryRLock() {
		return false
	}
	defer h.machine.RUnlock()
	if commit := h.soleCommit.Load(); commit == 0 || h.applied.Load() < commit || h.stopping() {
		return false
	}
	fn(h.cfg.StateMachine)
	return true
}

// noteSoleCommit updates the index for TryRead after a turn, before anything of that turn is sent or applied.
func (h *Host) noteSoleCommit() {
	commit := h.core.Core().SoleCommit()
	if h.core.NoRoom() || h.core.Core().Held() != 0 { // the loop refuses reads
		commit = 0
	}
	h.soleCommit.Store(uint64(commit))
}
