package monitor

import (
	"encoding/json"
	"net/http"
	"strings"

	"veche/internal/service/api"
	"veche/internal/service/listen"
)

// helloReport is the first message of the stream.
type helloReport struct {
	Viewer  string `json:"viewer"`           // the server that shows the page
	EveryMS int64  `json:"every_ms"`         // between two frames
	Faults  string `json:"faults,omitempty"` // URL of the fault-injection endpoint; none in production
}

// ServeHTTP streams the state of the cluster as server-sent events: one "hello", then a
// few times a second "events" (a list of EventReport with ids; repeated after a lost
// connection) and "frame" (a FrameReport). A slow reader misses frames, but no events.
// With ?once it answers one frame as JSON.
func (d *Dashboard) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	if !d.join() {
		if d.refusals != nil {
			d.refusals.Add(listen.LimitDashboards, nil)
		}
		w.Header().Set("Retry-After", "5")
		http.Error(w, "too many pages follow the cluster through this member; close one, or open the page of another member (limit dashboards)", http.StatusServiceUnavailable)
		return
	}
	defer d.leave()
	if r.URL.Query().Has("once") {
		d.once(w, r)
		return
	}
	w.Header().Set("Vary", "Accept-Encoding")
	out := newEventStream(w, strings.Contains(r.Header.Get("Accept-Encoding"), "gzip"))
	hello, err := json.Marshal(helloReport{Viewer: d.cfg.Viewer, EveryMS: DashboardInterval.Milliseconds(), Faults: d.cfg.Faults})
	if err != nil {
		return // strings and numbers always marshal
	}
	out.add("hello", "", hello)
	var sentEvent, sentFrame uint64
	for {
		all, frame, n, more := d.after(sentEvent, sentFrame)
		if len(all) > 0 {
			out.add("events", "", eventList(all))
			sentEvent = all[len(all)-1].number
		}
		if frame != nil {
			out.add("frame", "", frame)
			sentFrame = n
		}
		if out.flush() != nil {
			return // the reader has gone, or is too slow
		}
		select {
		case <-more:
		case <-r.Context().Done():
			return
		case <-d.cfg.Stopping:
			return
		}
	}
}

// once answers the first frame in which every member has answered or failed.
func (d *Dashboard) once(w http.ResponseWriter, r *http.Request) {
	for {
		frame, more := d.completeFrame()
		if frame != nil {
			api.WriteJSON(w, http.StatusOK, json.RawMessage(frame))
			return
		}
		select {
		case <-more:
		case <-r.Context().Done():
			return
		case <-d.cfg.Stopping:
			return
		}
	}
}

func eventList(all []feedEvent) []byte {
	list := []byte{'['}
	for k := range all {
		if k > 0 {
			list = append(list, ',')
		}
		list = append(list, all[k].json...)
	}
	return append(list, ']')
}
