package monitor

import "veche/internal/service/listen"

// limits sends how often each limit was reached, and how near the server is to those that depend
// on the machine.
func (g gatherer) limits(s *Monitor) {
	m, conns := s.cfg.Memory, s.cfg.Client.Stats()
	for limit := range listen.Limits {
		g.counter("veche_limit_reached_total", "Requests that were refused and connections that were closed, by the limit that they reached.",
			float64(m.Refusals.Count(limit)), "limit", string(limit))
	}
	for limit, n := range map[listen.Limit]struct{ used, most int64 }{
		listen.LimitConnections:   {int64(conns.Admitted), int64(conns.AdmittedMax)},
		listen.LimitRequests:      {s.cfg.Load.Requests.Load(), m.RequestsLimit()},
		listen.LimitStreams:       {m.Streams.Bytes(), m.Streams.Limit()},
		listen.LimitWatchers:      {m.Watchers.Bytes(), m.Watchers.Limit()},
		listen.LimitWaiters:       {m.Waiters.Bytes(), m.Waiters.Limit()},
		listen.LimitRequestMemory: {m.Requests.Bytes(), m.Requests.Limit()},
		listen.LimitAnswerMemory:  {m.Large.Bytes(), m.Large.Limit()},
	} {
		g.gauge("veche_limit_used", "What is in use of a limit: a number for connections and requests, else bytes.", float64(n.used), "limit", string(limit))
		g.gauge("veche_limit_max", "The most that veche_limit_used can reach on this machine, at the present size of the store.", float64(n.most), "limit", string(limit))
	}
	g.gauge("veche_client_open_bytes", "Memory charged to connections, streams, watchers and lock waiters together.", float64(m.Open.Bytes()))
	g.gauge("veche_client_open_bytes_max", "The limit of veche_client_open_bytes.", float64(m.Open.Limit()+m.Loan.Limit()))
	g.gauge("veche_client_transfers_waiting", "Large requests and responses that wait for memory.", float64(m.Requests.Waiting()+m.Answers.Waiting()+m.Large.Waiting()))
}
