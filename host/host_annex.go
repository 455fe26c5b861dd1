package host

import (
	"context"
	"io"
	"time"

	"veche/internal/consensus/replica"
	"veche/internal/sys/lazytimer"
)

// An annexed state machine may keep data beside its snapshots. Annex returns nil if it does not.
type annexed interface{ Annex() replica.Annex }

// A collector is an Annex that frees what the oldest snapshot does not need.
type collector interface {
	// Review ends the holds of readers that have kept garbage for too long.
	Review(millis int64)
	Untidy() bool
	Collect(ctx context.Context, state io.Reader) error
}

func annexOf(sm StateMachine) replica.Annex {
	if m, ok := sm.(annexed); ok {
		return m.Annex()
	}
	return nil
}

// betweenEntries calls a function while no entry is being applied.
func (h *Host) betweenEntries(f func()) { h.View(func(StateMachine) { f() }) }

// runCollector lets the annex free its garbage, from the end of the replay until the Host stops.
func (h *Host) runCollector() {
	c, ok := h.annex.(collector)
	if !ok {
		return
	}
	ctx, cancel := context.WithCancel(context.Background())
	defer cancel()
	go func() {
		<-h.stop
		cancel()
	}()
	select {
	case <-h.replay.done:
	case <-h.stop:
	}
	for pause := collectEvery; ; {
		select {
		case <-time.After(pause):
		case <-h.stop:
			return
		}
		c.Review(pause.Milliseconds())
		if pause = lazytimer.UntilBeat(collectEvery); !c.Untidy() {
			continue
		}
		if err := h.collect(ctx, c); err != nil && !h.stopping() {
			h.log.Warn("the space of discarded data could not be freed; trying again", "group", h.group, "err", err)
			pause = collectRest
		}
	}
}

func (h *Host) collect(ctx context.Context, c collector) error {
	file, err := h.cfg.Log.OpenOldestSnapshot(h.group)
	if file == nil {
		return err
	}
	defer file.Close()
	state, err := replica.StateIn(file)
	if err != nil {
		return err
	}
	return c.Collect(ctx, state)
}
