package steward

// markOffspring has what the application starts from now on inherit a mark, unless it does.
func (s *stdio) markOffspring() {
	if s.started != nil || s.app == nil || !s.killOverdue {
		return
	}
	var err error
	switch s.started, err = s.app.MarkOffspring(); {
	case s.unmarkable:
	case err != nil:
		s.unmarkable = true
		s.cfg.Log.Warn("the application's programs cannot be tracked, so they survive if it dies as the master; "+
			"start them with term.popen in Python, or Term.Start in Go", "err", err)
	case s.started != nil && s.app.Hidden():
		s.unmarkable = true
		s.cfg.Log.Warn("/proc hides the application (hidepid), so the processes that a job forks outlive it",
			"to_prevent", "start the application as its final user, or give it a /proc without hidepid")
	}
}

// releaseOffspring lets go of what the application has started, if all its jobs have ended in good order.
func (s *stdio) releaseOffspring() {
	if s.started != nil && !s.rules.Working() {
		s.started.Release()
		s.started = nil
	}
}

// anyJob returns the term of a job that may still run. A mark does not tell which job has started a process.
func (s *stdio) anyJob() (t termID, works bool) {
	for job := range s.rules.Jobs(s.now()) {
		return termID{job.Election, job.Token}, true
	}
	return termID{}, false
}

// endOffspring kills what a dead application has started within its terms.
func (s *stdio) endOffspring() {
	if s.started == nil {
		return
	}
	killed, ended := s.started.Kill(s.cfg.Grace)
	if t, _ := s.anyJob(); len(killed) > 0 {
		remedy := "release the term before the application exits, " +
			"and start a program that is no part of a job with prlimit --locks=unlimited; "
		if len(s.overdue) > 0 {
			remedy = s.advice(s.explained).Remedy + "; "
		}
		s.announce("programs were killed, since their application has ended within its term", t,
			"pids", killed, "to_prevent", remedy+keepApplication)
	}
	if !ended {
		s.cfg.Log.Error("programs of the application have not ended at SIGKILL, and may run beside the next master; " +
			"check this machine's disks and mounts")
	}
}
