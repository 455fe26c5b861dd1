package daemon

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"veche/raft"
)

// A restored member that waits for a majority takes no connection of a founder. An empty server in its
// list would report it as silent, and advise founding a cluster without it. So that reads its notice.

// watchRestored records which of the awaited founders were restored, until this server has a cluster or ctx ends.
func (m *Member) watchRestored(ctx context.Context) {
	restored := map[string]bool{} // one that stops answering stays
	for {
		select {
		case <-time.After(restoredPause):
		case <-ctx.Done():
			return
		}
		s := m.Host.Status()
		if !s.Standing.Blank() {
			return
		}
		for _, x := range s.Config.Members {
			if !slices.Contains(s.Awaited, x.ID) {
				delete(restored, x.Name)
			} else if r, err := m.ask(ctx, x.PeerAddr, x); err == nil && r.State != nil && !r.State.Begun {
				restored[x.Name] = true
			}
			m.awaitedRestored.Store(new(slices.Sorted(maps.Keys(restored))))
		}
	}
}

// foundingHint returns what to do while a first start waits for the servers awaited.
func (m *Member) foundingHint(standing raft.Standing, awaited string) string {
	if m.cfg.isListed() {
		awaited = m.awaitedFounders()
	}
	if awaited == "" || m.extension.Obstacle() != "" {
		return "" // the search logs it
	}
	names := m.awaitedRestored.Load()
	if names == nil || len(*names) == 0 {
		if standing == raft.Pledged {
			return cmp.Or(m.cfg.ignoredListHint(m.Host.Status().Config), m.cfg.foundingHint(standing, awaited))
		}
		return m.cfg.foundingHint(standing, awaited)
	}
	verb := "was"
	if len(*names) > 1 {
		verb = "were"
	}
	return fmt.Sprintf("%s %s restored from a backup, and this server was not. Stop this server, run the same veche restore here with its own --name and --data-dir, "+
		"and start it again. Do not shorten %s: that would bootstrap an empty cluster", strings.Join(*names,
		" and "), verb, m.cfg.PeersFlag())
}
