package demo

import (
	"context"
	"crypto/rand"
	"crypto/subtle"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"net/http"
	"slices"
	"time"

	"veche/internal/daemon/server"
	"veche/internal/local/cluster"
	"veche/internal/service/page"
)

// demoPage is the dashboard of a demo, on a loopback port of the demo's own process, so that
// it stays when any server is killed. Only here faults can be requested, and only with the
// key, which is part of the address that the demo prints.
type demoPage struct {
	url       string // to be opened; with the key if faults can be asked for
	server    *http.Server
	dashboard *server.Dashboard
	ended     chan struct{} // closed when the page is to end
	served    chan error

	harm func(act string, nodes []int) (saying, error) // nil: no faults
	key  string
	busy chan struct{} // holds one: faults happen one at a time
	all  []*cluster.Node
}

// faultRequest is the body of POST /faults.
type faultRequest struct {
	Act   string   `json:"act"`   // kill, restart, cut, slow, heal, write
	Nodes []string `json:"nodes"` // names
}

// faultAnswer is what came of it.
type faultAnswer struct {
	Said string         `json:"said"`           // in English
	Key  string         `json:"key,omitempty"`  // of the same in the page's languages
	With map[string]any `json:"with,omitempty"` // what stands in it
}

// servePage opens the dashboard of a cluster. harm carries out faults, and returns what came
// of them; if it is nil, none can be requested. Close the page before the cluster.
func servePage(c *cluster.Cluster, harm func(act string, nodes []int) (saying, error)) (*demoPage, error) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return nil, fmt.Errorf("open a port for the dashboard: %w", err)
	}
	d := &demoPage{url: "http://" + l.Addr().String() + "/", ended: make(chan struct{}), served: make(chan error, 1),
		harm: harm, busy: make(chan struct{}, 1), all: c.Nodes}
	cfg := server.DashboardConfig{Viewer: "demo", Stopping: d.ended, Members: func() (all []server.DashboardMember) {
		for _, n := range c.Nodes {
			all = append(all, server.DashboardMember{ID: server.ID(n.ID), Name: n.Name, Client: n.Client})
		}
		return all
	}}
	mux := http.NewServeMux()
	if harm != nil {
		var key [16]byte
		rand.Read(key[:]) // never fails
		d.key = hex.EncodeToString(key[:])
		d.url += "#key=" + d.key
		cfg.Faults = "faults"
		mux.HandleFunc("POST /faults", d.faults)
	}
	d.dashboard = server.NewDashboard(cfg)
	mux.Handle("GET /cluster", d.dashboard)
	mux.Handle("GET /", page.Handler())
	d.server = &http.Server{Handler: server.Guard(mux), ReadHeaderTimeout: pageReadMax, ReadTimeout: pageReadMax, IdleTimeout: time.Minute, MaxHeaderBytes: 16 << 10}
	go func() { d.served <- d.server.Serve(l) }()
	return d, nil
}

// close ends the page and its connections.
func (d *demoPage) close() {
	close(d.ended)
	ctx, cancel := context.WithTimeout(context.Background(), time.Second)
	defer cancel()
	if d.server.Shutdown(ctx) != nil {
		d.server.Close()
	}
	<-d.served
	d.dashboard.Close()
}

// faults is POST /faults.
func (d *demoPage) faults(w http.ResponseWriter, r *http.Request) {
	if err := http.NewCrossOriginProtection().Check(r); err != nil {
		tellFault(w, http.StatusForbidden, saying{text: "a page of another site may not ask for faults"})
		return
	}
	if subtle.ConstantTimeCompare([]byte(r.Header.Get("X-Veche-Key")), []byte(d.key)) != 1 {
		tellFault(w, http.StatusForbidden, say("key", nil))
		return
	}
	var q faultRequest
	body := json.NewDecoder(http.MaxBytesReader(w, r.Body, maxFaultBytes))
	body.DisallowUnknownFields()
	if kind := r.Header.Get("Content-Type"); kind != "application/json" || body.Decode(&q) != nil {
		tellFault(w, http.StatusBadRequest, saying{text: `send JSON like {"act":"kill","nodes":["n1"]}`})
		return
	}
	nodes, err := d.find(&q)
	if err != nil {
		tellFault(w, http.StatusBadRequest, saying{text: err.Error()})
		return
	}
	select {
	case d.busy <- struct{}{}:
		defer func() { <-d.busy }()
	default:
		tellFault(w, http.StatusTooManyRequests, say("busy", nil))
		return
	}
	_ = http.NewResponseController(w).SetWriteDeadline(time.Now().Add(pageFaultMax))
	said, err := d.harm(q.Act, nodes)
	if known := (refusal{}); errors.As(err, &known) {
		tellFault(w, http.StatusConflict, known.saying)
		return
	}
	if err != nil {
		tellFault(w, http.StatusConflict, saying{text: err.Error()})
		return
	}
	tellFault(w, http.StatusOK, said)
}

// find checks a request and turns names into positions.
func (d *demoPage) find(q *faultRequest) (nodes []int, err error) {
	least, most := 1, 1
	switch q.Act {
	case "kill", "restart", "slow":
	case "cut":
		most = len(d.all) - 1
	case "heal", "write":
		least, most = 0, 0
	default:
		return nil, errors.New("there is no such fault; there are kill, restart, cut, slow, heal and write")
	}
	if len(q.Nodes) < least || len(q.Nodes) > most {
		return nil, fmt.Errorf("%s takes from %d to %d servers", q.Act, least, most)
	}
	for _, name := range q.Nodes {
		i := slices.IndexFunc(d.all, func(n *cluster.Node) bool { return n.Name == name })
		if i < 0 || slices.Contains(nodes, i) {
			return nil, errors.New("name each server once, by its name: n1, n2 …")
		}
		nodes = append(nodes, i)
	}
	return nodes, nil
}

// tellFault answers with one sentence, and with what it is made of.
func tellFault(w http.ResponseWriter, code int, said saying) {
	w.Header().Set("Content-Type", "application/json; charset=utf-8")
	w.Header().Set("Cache-Control", "no-store")
	w.WriteHeader(code)
	_ = json.NewEncoder(w).Encode(faultAnswer{said.text, said.key, said.with}) // the page has gone
}

// harm carries out a fault for the page.
func (l *liveStage) harm(act string, nodes []int) (saying, error) {
	switch act {
	case "kill":
		if !l.Cluster.Up(nodes[0]) {
			return saying{}, refuse("kill.down", map[string]any{"name": l.Cluster.Nodes[nodes[0]].Name})
		}
		return l.do(actKill, nodes)
	case "restart":
		return l.do(actRestart, nodes)
	case "cut":
		return l.do(actCut, nodes)
	case "slow":
		l.Cluster.Slow(nodes[0], slowedBy)
		return say("slow", map[string]any{"name": l.Cluster.Nodes[nodes[0]].Name, "by": slowedBy.Milliseconds()}), nil
	case "write":
		return l.do(actWrite, nil)
	}
	return l.do(actHeal, nil)
}
