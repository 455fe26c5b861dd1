package view

import "charm.land/lipgloss/v2"

// The roles, as members name them.
const (
	RoleLeader       = "leader"
	RoleFollower     = "follower"
	RoleCandidate    = "candidate"
	RolePreCandidate = "pre-candidate"
)

// RoleStyle returns the colour of a role. Every colour comes with a word and a symbol.
func RoleStyle(role string) lipgloss.Style {
	s := lipgloss.NewStyle()
	switch role {
	case RoleLeader:
		return s.Foreground(lipgloss.Color("10")).Bold(true)
	case RoleCandidate:
		return s.Foreground(lipgloss.Color("11"))
	case RolePreCandidate:
		return s.Foreground(lipgloss.Color("3"))
	case RoleFollower:
		return s.Foreground(lipgloss.Color("12"))
	}
	return s.Foreground(lipgloss.Color("8"))
}

// TermStyle returns the colour of a term, which is another one than that of its neighbours.
// The number stands beside it for readers who cannot tell the colours apart.
func TermStyle(term uint64) lipgloss.Style {
	palette := [...]string{"39", "208", "141", "42", "203", "220", "45", "171"}
	return lipgloss.NewStyle().Foreground(lipgloss.Color(palette[term%uint64(len(palette))]))
}
