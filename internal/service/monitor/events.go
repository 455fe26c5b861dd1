package monitor

import (
	"bytes"
	"compress/gzip"
	"encoding/json"
	"io"
	"net/http"
	"strconv"
	"time"

	"veche/internal/service/api"
	"veche/internal/service/listen"
	"veche/raft"
	"veche/raft/explain"
)

// Describe returns an event as an English sentence without a full stop. A member that
// names lacks is shown by its id in hex, and id 0 as "an unknown member".
func Describe(e raft.Event, names map[raft.NodeID]string) string {
	name := func(id raft.NodeID) string { return nameOf(id, names) }
	return name(e.Node) + " " + explain.Event(&e, name)
}

// nameOf returns a member's name made safe to print, or its id in hex, as etcd shows
// ids.
func nameOf(id raft.NodeID, names map[raft.NodeID]string) string {
	if id == 0 {
		return "an unknown member"
	}
	if n := api.CleanName(names[id]); n != "" {
		return n
	}
	return strconv.FormatUint(uint64(id), 16)
}

func eventReport(e Entry, names map[raft.NodeID]string) api.EventReport {
	r := api.EventReport{
		At: e.At.UTC().Truncate(time.Microsecond), Kind: e.Event.Kind.Word(), Reason: e.Event.Reason.Word(),
		Node: api.Named{ID: api.ID(e.Event.Node), Name: api.CleanName(names[e.Event.Node])},
		Term: uint64(e.Event.Term), Index: uint64(e.Event.Index), Text: Describe(e.Event, names), Repeat: e.Repeat,
	}
	if e.Event.Peer != 0 {
		r.Peer = &api.Named{ID: api.ID(e.Event.Peer), Name: api.CleanName(names[e.Event.Peer])}
	}
	return r
}

// serveEvents sends the journal as server-sent events: first the events after
// Last-Event-ID (or ?after=), then new ones as they happen. An event named "gap" has
// the number of those that are no longer kept. A reader that is too slow is
// disconnected, and reconnects by itself.
func (s *Monitor) serveEvents(w http.ResponseWriter, r *http.Request) {
	free := s.cfg.Memory.OpenStream(true)
	if free == nil {
		s.cfg.Memory.Refusals.Add(listen.LimitStreams, nil)
		w.Header().Set("Retry-After", "5")
		http.Error(w, listen.Limits[listen.LimitStreams]+" (limit streams)", http.StatusServiceUnavailable)
		return
	}
	defer free()
	s.cfg.Load.Subscribers.Add(1)
	defer s.cfg.Load.Subscribers.Add(-1)
	out := newEventStream(w, false)
	last := r.Header.Get("Last-Event-ID")
	if last == "" {
		last = r.URL.Query().Get("after")
	}
	from, known := s.cfg.Journal.resume(last)
	ping := time.NewTicker(streamPing)
	defer ping.Stop()
	if last != "" && !known {
		out.add("gap", "", []byte(`{"missed":-1}`)) // the process was restarted meanwhile
	}
	for {
		entries, missed, more := s.cfg.Journal.after(from)
		if missed > 0 {
			out.add("gap", "", []byte(`{"missed":`+strconv.FormatUint(missed, 10)+"}"))
		}
		if len(entries) > 0 {
			st := s.cfg.Service.State()
			names := st.Names()
			for _, e := range entries {
				if data, err := json.Marshal(eventReport(e, names)); err == nil { // strings and numbers always marshal
					out.add("", s.cfg.Journal.id(e.Number), data)
				}
				from = e.Number
			}
		}
		if out.flush() != nil {
			return // the reader has gone, or is too slow
		}
		if more == nil {
			continue
		}
		select {
		case <-more:
		case <-ping.C:
			out.text.WriteString(": still here\n\n")
		case <-r.Context().Done():
			return
		case <-s.cfg.Running.Done():
			return
		}
	}
}

// eventStream writes server-sent events.
type eventStream struct {
	text bytes.Buffer // not sent yet
	w    io.Writer
	zip  *gzip.Writer // nil without compression
	out  *http.ResponseController
}

// newEventStream begins to answer with events. With compression a tenth remains of the
// dashboard's frames, which are similar.
func newEventStream(w http.ResponseWriter, compress bool) *eventStream {
	s := &eventStream{w: w, out: http.NewResponseController(w)}
	_ = s.out.SetReadDeadline(time.Time{}) // a stream has no end
	w.Header().Set("Content-Type", "text/event-stream; charset=utf-8")
	w.Header().Set("Cache-Control", "no-store")
	if compress {
		w.Header().Set("Content-Encoding", "gzip")
		s.zip, _ = gzip.NewWriterLevel(w, gzip.BestSpeed) // fails only for unknown levels
		s.w = s.zip
	}
	s.text.WriteString("retry: 1000\n\n")
	return s
}

// add appends an event to the text. event and id may be empty; data is JSON, which has
// no line breaks.
func (s *eventStream) add(event, id string, data []byte) {
	if event != "" {
		s.text.WriteString("event: " + event + "\n")
	}
	if id != "" {
		s.text.WriteString("id: " + id + "\n")
	}
	s.text.WriteString("data: ")
	s.text.Write(data)
	s.text.WriteString("\n\n")
}

// flush sends the text, if there is any.
func (s *eventStream) flush() error {
	if s.text.Len() == 0 {
		return nil
	}
	if _, err := s.text.WriteTo(s.w); err != nil {
		return err
	}
	if s.zip != nil {
		if err := s.zip.Flush(); err != nil {
			return err
		}
	}
	return s.out.Flush()
}
