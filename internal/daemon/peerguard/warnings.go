package peerguard

import (
	"fmt"
	"slices"
	"strings"
)

// verifies reports whether the peer port requires etcd's kind of certificates.
func (g *Guard) verifies() bool {
	return g.cfg.PeerKeys != nil && !g.cfg.PeerKeys.HasRoles() && g.cfg.PeerFiles.Verifies()
}

// judges reports whether the rule applies. It is not needed if the settings name the members.
func (g *Guard) judges() bool {
	return g.verifies() && len(g.cfg.PeerFiles.AllowedNames) == 0 && !g.dialsAsAnother()
}

// dialsAsAnother reports whether this server dials with another subject than it answers with. If the
// members do that, the certificate at a member's address says nothing about the one that it dials with.
func (g *Guard) dialsAsAnother() bool {
	serving, dialing := g.cfg.PeerKeys.Shown()
	return subjectOf(serving[0]) != subjectOf(dialing[0])
}

// Warnings returns why the peer port gives clients more than their users have, if users are enabled.
func (g *Guard) Warnings() (texts []string) {
	if auth, _ := g.cfg.Auth(); !auth.Enabled || g.cfg.PeerKeys.HasRoles() {
		return nil
	}
	say := func(format string, args ...any) {
		texts = append(texts, "users are enabled, but "+fmt.Sprintf(format, args...))
	}
	switch {
	case g.cfg.PeerKeys == nil || g.cfg.PlainPort:
		say("the peer port has an address without TLS, so whoever reaches it can read and write all keys. " +
			"Use only https:// there, with --peer-cert-file, --peer-key-file and --peer-trusted-ca-file, or use --tls")
	case !g.verifies():
		say("the peer port asks for no certificate, so whoever reaches it can read and write all keys. " +
			"Give the members certificates from one authority, and name it with --peer-trusted-ca-file")
	}
	if !g.verifies() {
		return texts
	}
	_, dialing := g.cfg.PeerKeys.Shown()
	if g.factsOf(dialing).PeersOnly {
		return texts
	}
	allowed := g.cfg.PeerFiles.AllowedNames
	if len(allowed) == 0 && g.dialsAsAnother() {
		say("--peer-client-cert-file has another name than --peer-cert-file, so members cannot be told from clients, and every certificate of their authority " +
			"can read and write all keys at the peer port. List the common names of all members in --peer-cert-allowed-cn")
	} else if names := g.cluster(withoutRemoved).SharedNames(allowed); len(names) > 0 && g.cfg.ClientFiles.ClientAuth {
		say("a certificate for the user %s passes for that of a member, and can read and write all keys at the peer port. "+
			"Give users and members different common names, or the members an authority of their own", strings.Join(quoted(names), " or "))
	}
	return texts
}

func quoted(names []string) (all []string) {
	for _, name := range names {
		all = append(all, fmt.Sprintf("%q", name))
	}
	return all
}

// logWarnings logs the warnings that are not among those logged before, and returns all.
func (g *Guard) logWarnings(logged []string) []string {
	texts := g.Warnings()
	for _, text := range texts {
		if !slices.Contains(logged, text) {
			g.cfg.Log.Warn(text)
		}
	}
	return texts
}
