package service

import (
	"context"

	"veche/host"
	"veche/internal/service/watch"
	"veche/internal/state/store"
)

// Watch serves a stream of watches, as watch.Hub.Serve does.
func (s *Service) Watch(ctx context.Context, client watch.Client) error {
	if s.cfg.Node.Brief().Replaying { // a watch "from now" would begin in the past
		if err := s.Read(Patient(ctx), false, func(*store.Store) error { return nil }); err != nil {
			return err
		}
	}
	return s.watches.Serve(ctx, actorOf(ctx), client)
}

func newWatchHub(s *Service) *watch.Hub {
	cfg := watch.Config{
		Store: watched{s}, Disk: s.disk, Permissions: watched{s}, Encoder: watchEncoder{s.cfg.Protocol, s},
		Running: s.cfg.Running, Recovered: func(p any) error { return s.cfg.Panics.Recovered("watch", p) },
		Progress: s.cfg.WatchProgress, Watchers: s.cfg.Watchers, EventBytes: s.cfg.EventBytes,
	}
	s.cfg.Node.View(func(sm host.StateMachine) { cfg.Feed = feedOf(sm) })
	return watch.NewHub(cfg)
}

// watched is a Service as the Store and the Permissions of package watch.
type watched struct{ *Service }

func (s watched) Present(f func(*store.Store, func() *store.Store)) {
	s.cfg.Node.View(func(sm host.StateMachine) {
		if m := sm.(*Machine); !m.lost {
			f(m.store, m.clone)
		}
	})
}

func (s watched) View(reach func(*store.Store) int64, f func(*store.Store)) { s.viewStore(reach, f) }

func (s watched) Loaded(kv *store.KeyValue) (*store.KeyValue, error) { return s.loaded(kv) }

func (s watched) Permit(ctx context.Context, who store.Actor, check func(store.Rights) error) error {
	return s.permit(ctx, who, check)
}

// A watchEncoder adds this member's headers to the Protocol.
type watchEncoder struct {
	watch.EventEncoder
	s *Service
}

func (e watchEncoder) EncodeHeader(rev store.Revision) []byte {
	return e.s.cfg.Protocol.EncodeHeader(e.s.Header(rev, 0))
}
