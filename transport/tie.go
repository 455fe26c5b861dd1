package transport

import (
	"errors"
	"fmt"
	"net"
)

// Tie makes the end of this process or of the Transport kill a process group, and returns a function
// that does so earlier. The kernel sends that signal before a peer can call PeerDied, and without waiting
// until the memory of this process is freed.
//
// It needs Linux 5.9, and NoLifeLanes or a nil Dial. Otherwise the error is errors.ErrUnsupported, and no peer
// calls PeerDied for this node.
func (t *Transport) Tie(group int) (kill func(), err error) {
	holders, err := t.lifeHolders()
	if err != nil {
		return nil, err
	}
	var kills []func()
	killAll := func() {
		for _, kill := range kills {
			kill()
		}
	}
	for _, h := range holders {
		kill, err := h.tie(group)
		if err != nil {
			killAll()
			return nil, err
		}
		kills = append(kills, kill)
	}
	return killAll, nil
}

// lifeHolders returns the holders. A node with NoLifeLanes starts them now, for ties alone.
func (t *Transport) lifeHolders() (all []lifeHolder, err error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.closed {
		return nil, net.ErrClosed
	}
	for lane := LaneLife; lane <= LaneSpare; lane++ {
		if t.life[lane] == nil && t.cfg.NoLifeLanes {
			t.life[lane], _ = newLifeHolder(t.tasks.Go) // nil on failure
		}
		if t.life[lane] != nil {
			all = append(all, t.life[lane])
		}
	}
	if len(all) == 0 {
		return nil, fmt.Errorf("no thread has files of its own, which needs close_range of Linux 5.9: %w", errors.ErrUnsupported)
	}
	return all, nil
}
