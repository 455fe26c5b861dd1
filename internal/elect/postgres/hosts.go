package postgres

import (
	"cmp"
	"context"
	"errors"
	"time"

	"github.com/jackc/pgx/v5/pgconn"

	"veche/internal/sys/lookup"
	"veche/internal/sys/network"
)

// A connectError says that no connection was made, so no request was sent. It has a line for each attempt.
type connectError struct{ error }

func (e connectError) Unwrap() error { return e.error }

// eachHost returns settings for each host. Their fallbacks differ only in the use of TLS.
func eachHost(config *pgconn.Config) (hosts []pgconn.Config) {
	first := &pgconn.FallbackConfig{Host: config.Host, Port: config.Port, TLSConfig: config.TLSConfig}
	for _, f := range append([]*pgconn.FallbackConfig{first}, config.Fallbacks...) {
		if last := len(hosts) - 1; last >= 0 && hosts[last].Host == f.Host && hosts[last].Port == f.Port {
			hosts[last].Fallbacks = append(hosts[last].Fallbacks, f)
			continue
		}
		host := *config
		host.Host, host.Port, host.TLSConfig, host.Fallbacks = f.Host, f.Port, f.TLSConfig, nil
		hosts = append(hosts, host)
	}
	return hosts
}

// firstOf returns the first connection that is made to one of some places. All attempts begin in the first half of
// the time. As in libpq, no further place is tried after one has refused the user or the database.
func firstOf[Place any](ctx context.Context, places []Place,
	connect func(context.Context, Place) (*connection, error),
) (*connection, error) {
	lead := hostLead
	if deadline, ok := ctx.Deadline(); ok {
		lead = min(lead, time.Until(deadline)/time.Duration(2*len(places)))
	}
	return network.Race[*connection]{
		Count: len(places), Lead: lead, Discard: (*connection).close,
		Try: func(ctx context.Context, i int) (*connection, error) { return connect(ctx, places[i]) },
		IsFinal: func(_ int, err error) bool {
			return hasCode(err, invalidPassword, invalidCatalogName, insufficientPrivilege)
		},
	}.Run(ctx)
}

// connectHost connects to one of the addresses of a host.
func (c *Client) connectHost(ctx context.Context, host pgconn.Config) (_ *connection, err error) {
	addrs := []string{host.Host}
	if kind, _ := pgconn.NetworkAddress(host.Host, host.Port); kind != "unix" && c.platform.Network == nil {
		if addrs, err = cmp.Or(c.platform.Names, lookup.System()).ForDialing(ctx, host.Host); err != nil {
			return nil, err
		}
	}
	return firstOf(ctx, addrs, func(ctx context.Context, addr string) (*connection, error) {
		return connectAddr(ctx, host, addr)
	})
}

// connectAddr connects to a host at an address.
func connectAddr(ctx context.Context, config pgconn.Config, addr string) (_ *connection, err error) {
	config.LookupFunc = func(context.Context, string) ([]string, error) { return []string{addr}, nil }
	conn := &connection{}
	config.OnNotice = func(_ *pgconn.PgConn, n *pgconn.Notice) { // its text is translated, and its code is general
		conn.unreplicated = conn.unreplicated || n.Routine == "SyncRepWaitForLSN"
	}
	config.OnNotification = func(_ *pgconn.PgConn, n *pgconn.Notification) {
		if conn.channel != "" && n.Channel == conn.channel {
			conn.heard(n.Payload)
		}
	}
	if conn.PgConn, err = pgconn.ConnectConfig(ctx, &config); err != nil {
		return nil, cmp.Or(errors.Unwrap(err), err) // without the user and the database, which all attempts share
	}
	return conn, nil
}
