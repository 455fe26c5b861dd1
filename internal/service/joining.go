package service

import "errors"

// ErrJoining is why a new voter serves no clients yet.
var ErrJoining = errors.New("this member is new and is still catching up; ask another member")

// Joining reports whether this member is on its way to becoming a voter.
func (s *Service) Joining() bool { return s.cfg.Node.Brief().Joining }

// MayBeJoining is like Joining, but also holds for a learner that was started in order to vote, if its
// Node knows. The configuration does not tell that a command is waiting to promote it.
func (s *Service) MayBeJoining() bool {
	brief := s.cfg.Node.Brief()
	n, knows := s.cfg.Node.(interface{ MeansToVote() bool })
	return brief.Joining || brief.Learner && knows && n.MeansToVote()
}
