package electcmd

import (
	"net"

	"veche/internal/daemon/cli"
	"veche/internal/elect/steward"
)

// checkMetrics checks --listen-metrics.
func (e *electCall) checkMetrics() error {
	if _, _, err := net.SplitHostPort(e.listenMetrics); err != nil && e.listenMetrics != "" {
		return cli.Usagef("--listen-metrics is %q; it must be an address like 127.0.0.1:9100 or :9100", e.listenMetrics)
	}
	return nil
}

// prepareMetrics has the steward's metrics shown by its voter, and at --listen-metrics.
func (e *electCall) prepareMetrics() {
	e.Metrics = steward.NewMetrics(e.TTL)
	e.voter.Collectors = append(e.voter.Collectors, e.Metrics)
	if on := e.voter.Platform; e.listenMetrics != "" {
		e.ListenMetrics = func() (net.Listener, error) {
			return on.Listen(e.listenMetrics, func(addr string) (net.Listener, error) { return net.Listen("tcp", addr) })
		}
	}
}
