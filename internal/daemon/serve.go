package daemon

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"
	"os/signal"
	"syscall"

	"veche/host"
	"veche/internal/daemon/cli"
	"veche/internal/daemon/config"
	"veche/internal/sys/relay"
)

// Serve runs a server until a signal, the end of ctx, or a fault that ends it.
func Serve(ctx context.Context, settings *config.Config, log *slog.Logger, logs io.Writer) error {
	signals := make(chan os.Signal, 2)
	signal.Notify(signals, syscall.SIGTERM, os.Interrupt)
	defer signal.Stop(signals)
	settings.LogNotes(log)
	cfg := NewSetup(settings)
	cfg.realtime = realtime()
	cfg.chooseTiming()
	if cfg.CPUProfiles != "" {
		profiling, stop := context.WithCancel(ctx)
		defer stop()
		go profileCPU(profiling, cfg.CPUProfiles, log)
	}
	return serve(ctx, cfg, log, logs, signals)
}

// Run is Serve for a server that shares its process. It takes no signals, and leaves the priority as it is.
func Run(ctx context.Context, settings *config.Config, log *slog.Logger) error {
	settings.LogNotes(log)
	return serve(ctx, NewSetup(settings), log, io.Discard, nil)
}

// serve starts the server again after host.ErrSpoiled. signals may be nil.
func serve(ctx context.Context, cfg *Setup, log *slog.Logger, logs io.Writer, signals chan os.Signal) error {
	for {
		if err := serveOnce(ctx, cfg, log, logs, signals); !errors.Is(err, host.ErrSpoiled) {
			return err
		}
		cfg.Found = false // it was, once
	}
}

// welcome returns what to do after a cluster was founded.
func (c *Setup) welcome() string {
	keys := ""
	if c.TLS != "" {
		keys = " " + cli.FlagText("tls", c.TLS)
	}
	text := fmt.Sprintf(`
This server is a cluster now. Its data is in %s; next time, start it with:
  %s
Meanwhile, in another terminal:
  veche put greeting hello%s
`, c.DataDir, c.againCommand(), keys)
	if host, _, _ := cli.SplitAddr(c.ListenPeer); cli.Loopback(host) && c.TLS == "" {
		text += fmt.Sprintf("  veche serve --name second --join %s --listen-client 127.0.0.1:2479 --listen-peer 127.0.0.1:2480\n", c.AdvertiseClient)
	}
	return text + "\n"
}

func serveOnce(ctx context.Context, cfg *Setup, log *slog.Logger, logs io.Writer, signals chan os.Signal) error {
	starting, started := ctx, func() {}
	if signals != nil {
		starting, started = signal.NotifyContext(ctx, syscall.SIGTERM, os.Interrupt)
	}
	s, err := StartMember(starting, cfg, log, unextended)
	interrupted := starting.Err() != nil
	started()
	switch {
	case errors.Is(err, errLeftWaiting):
		log.Info("left")
		return nil
	case err != nil && interrupted:
		return cli.Failf("interrupted before this server had started")
	case err != nil:
		return err
	case cfg.Found && !cfg.NoWelcome && cli.IsTerminal(logs):
		relay.Flush(log, relay.FlushMax)
		_, _ = io.WriteString(logs, cfg.welcome())
	}
	asked := true
	select {
	case sig := <-signals:
		s.Log.Info("leaving", "signal", sig.String())
	case <-ctx.Done():
	case <-s.Host.Done():
		asked = false
	case err := <-s.Served:
		s.Served <- err
	}
	ended := make(chan error, 1)
	go func() { ended <- s.Leave() }()
	select {
	case err = <-ended:
	case sig := <-signals:
		s.Log.Warn("leaving at once", "signal", sig.String())
		return &cli.Error{Code: cli.Failed}
	}
	if errors.Is(err, host.ErrSpoiled) && !asked {
		return err
	}
	if _, told := errors.AsType[*cli.Error](err); err != nil && !told {
		return cli.Failf("%v", err)
	}
	return err
}
