package server

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"time"

	"veche/internal/rules/termhistory"
	"veche/internal/service"
	"veche/internal/service/api"
	"veche/internal/service/auth"
	"veche/internal/service/lifelane"
	"veche/internal/state/store"
)

const laneRoute = "POST " + api.LanePath

// serveLane revokes a lease in the name of a steward, once that has died together with its application.
func (s *Server) serveLane(w http.ResponseWriter, r *http.Request) {
	who, err := s.gate.Admit(r.Context(), auth.CallerOf(r.Context()), laneRoute, nil)
	switch {
	case err != nil: // it was admitted a moment ago
		http.Error(w, err.Error(), http.StatusServiceUnavailable)
		return
	case s.cfg.NoLifeLanes:
		http.Error(w, "the server runs with --life-lanes=false", http.StatusConflict)
		return
	}
	ctx, cancel := context.WithCancel(r.Context()) // it ends if the client's token is removed
	defer cancel()
	defer context.AfterFunc(s.running, cancel)()
	lease, died := lifelane.Await(ctx, w, r)
	log := s.cfg.Log.With("lease", fmt.Sprintf("%x", lease), "from", r.RemoteAddr)
	if !died {
		log.Debug("a steward's life lane has ended, and proves nothing")
		return
	}
	why := termhistory.Note{
		Reason: termhistory.Died, Detail: "the application died together with its steward, as in a killed container",
		Ended: time.Now().UnixMilli(),
	}
	switch _, err := s.service.RevokeFor(service.WithActor(s.running, who), store.Lease(lease), why); {
	case err == nil:
		log.Info("revoked the lease of a steward that has died together with its application")
	case !errors.Is(err, store.ErrLeaseNotFound): // the steward has a lane to another server too
		log.Warn("a steward has died together with its application, but its lease could not be revoked, and lasts its TTL", "err", err)
	}
}
