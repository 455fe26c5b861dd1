//go:build linux

package kubelet

import (
	"sync"
)

// A status is what the kubelet has noticed of a pod.
type status struct {
	changed chan struct{} // closed after the last change
	began   string

	mu                sync.Mutex // guards: the rest
	phase, reason, ip string
	state, lastState  fields // of the container
	starts            int
	ready             bool
	readySince        string // or unready
}

func newStatus() *status {
	return &status{changed: make(chan struct{}, 1), phase: "Pending", began: timestamp(), readySince: timestamp()}
}

func (s *status) change(f func()) {
	s.mu.Lock()
	defer s.mu.Unlock()
	ready, state := s.ready, s.state
	f()
	if s.ready != ready {
		s.readySince = timestamp()
	}
	if state["terminated"] != nil && s.state["terminated"] == nil {
		s.lastState = state
	}
	select {
	case s.changed <- struct{}{}:
	default:
	}
}

func (s *status) wait(reason, message string) {
	s.change(func() { s.state = fields{"waiting": fields{"reason": reason, "message": message}} })
}

func (s *status) lackImage(ip string) {
	s.change(func() { s.ip, s.state = ip, fields{"waiting": fields{"reason": "ImagePullBackOff"}} })
}

func (s *status) start(ip string, ready bool) {
	s.change(func() {
		s.phase, s.ip, s.ready, s.starts = "Running", ip, ready, s.starts+1
		s.state = fields{"running": fields{"startedAt": timestamp()}}
	})
}

func (s *status) setReady(ready bool) { s.change(func() { s.ready = ready }) }

func (s *status) exit(code int) { s.change(func() { s.ready, s.state = false, terminated(code) }) }

func (s *status) finish(code int, evicted bool) {
	s.change(func() {
		s.phase, s.state = "Failed", terminated(code)
		if evicted {
			s.reason = "Evicted"
		} else if code == 0 {
			s.phase = "Succeeded"
		}
	})
	close(s.changed)
}

func terminated(code int) fields {
	reason := "Error"
	if code == 0 {
		reason = "Completed"
	}
	return fields{"terminated": fields{"exitCode": code, "reason": reason, "finishedAt": timestamp()}}
}

// render returns the status as the pod's object has it.
func (s *status) render(c *containerSpec) fields {
	s.mu.Lock()
	defer s.mu.Unlock()
	ready := "False"
	if s.ready {
		ready = "True"
	}
	all := fields{
		"phase": s.phase, "reason": s.reason, "startTime": s.began,
		"conditions": []fields{
			{"type": "Initialized", "status": "True", "lastTransitionTime": s.began},
			{"type": "ContainersReady", "status": ready, "lastTransitionTime": s.readySince},
			{"type": "Ready", "status": ready, "lastTransitionTime": s.readySince},
		},
		"containerStatuses": []fields{{
			"name": c.Name, "image": c.Image, "state": s.state, "lastState": s.lastState,
			"started": s.state["running"] != nil, "ready": s.ready, "restartCount": max(0, s.starts-1),
		}},
	}
	if s.ip != "" {
		all["podIP"], all["podIPs"] = s.ip, []fields{{"ip": s.ip}}
	}
	return all
}
