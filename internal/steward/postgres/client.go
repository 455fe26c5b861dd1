package postgres

import (
	"context"
	"fmt"
	"net"
	"sync/atomic"
	"time"

	"github.com/jackc/pgx/v5/pgconn"

	"veche/internal/daemon/platform"
	"veche/internal/sys/network"
)

// A Client reads and writes one row, or runs scripts. It keeps at most one connection between requests.
// Any goroutine may use it.
type Client struct {
	db       *Database
	table    Table
	name     string
	platform *platform.Platform

	idle    atomic.Pointer[connection]
	heard   atomic.Pointer[time.Time] // see heardConn
	local   atomic.Pointer[net.Addr]  // of the latest connection
	doubted atomic.Pointer[string]    // the version that a write with an unknown outcome may replace, or nil
}

// A connection has one request at a time.
type connection struct {
	*pgconn.PgConn
	unreplicated bool // the server has committed a transaction without waiting for its standby
}

// A statement has parameters of any type, as text.
type statement struct {
	sql    string
	params []string
}

// Open returns a client for the row with a name. It does not use the network.
func Open(db *Database, name string, p *platform.Platform) *Client {
	return &Client{db: db, table: witnessTable, name: name, platform: p}
}

// Close closes the connection that is kept. A later request opens another one.
func (c *Client) Close() { c.idle.Swap(nil).close() }

// LocalAddr returns this side's address in the latest connection, or nil.
func (c *Client) LocalAddr() net.Addr {
	if addr := c.local.Load(); addr != nil {
		return *addr
	}
	return nil
}

// send runs some statements as one transaction, and returns the result of the last one.
func (c *Client) send(ctx context.Context, statements ...statement) (result *pgconn.Result, err error) {
	conn := c.idle.Swap(nil)
	reused := conn != nil
	if !reused {
		if conn, err = c.connect(ctx); err != nil {
			return nil, err
		}
	}
	if result, err = c.run(ctx, conn.PgConn, statements...); err == nil && conn.unreplicated {
		err = errUnreplicated
	}
	broken := conn.IsClosed() || isReadOnly(err)
	if broken || conn.unreplicated || conn.TxStatus() != 'I' || !c.idle.CompareAndSwap(nil, conn) {
		conn.close()
	}
	if err != nil && broken && reused && ctx.Err() == nil {
		err = fmt.Errorf("%w: %w", errStale, err)
	}
	return result, err
}

// run sends sqlBegin and some statements at once. The server commits them together.
func (c *Client) run(ctx context.Context, conn *pgconn.PgConn, statements ...statement) (*pgconn.Result, error) {
	var batch pgconn.Batch
	for _, s := range append([]statement{{sqlBegin, []string{c.db.schema}}}, statements...) {
		var params [][]byte
		for _, p := range s.params {
			params = append(params, []byte(p))
		}
		batch.ExecParams(sqlOnPrimary+s.sql, params, nil, nil, nil)
	}
	results, err := conn.ExecBatch(ctx, &batch).ReadAll()
	switch begun := len(results) > 0 && len(results[0].Rows) == 1 && len(results[0].Rows[0]) > 0; {
	case begun && !isTrue(results[0].Rows[0][0]):
		return nil, errReadOnly
	case err != nil:
		return nil, err
	case !begun || len(results) != 1+len(statements):
		return nil, errNoPostgres
	}
	return results[len(statements)], nil
}

// connect connects to the first host that takes writes. It reads the files of passwords and certificates anew.
func (c *Client) connect(ctx context.Context) (*connection, error) {
	config, err := c.db.config()
	if err != nil {
		return nil, err
	}
	dial := network.DialOf(c.platform.Context(context.Background()))
	config.DialFunc = func(ctx context.Context, kind, addr string) (net.Conn, error) {
		return network.DialWithin(network.WithDial(ctx, dial), dialMax, kind, addr)
	}
	config.ConnectTimeout = 0 // each request has a deadline
	config.DialFunc = c.dialForScripts(ctx, config.DialFunc)
	config.ValidateConnect = func(ctx context.Context, conn *pgconn.PgConn) error {
		if login, ok := ctx.Value(forScripts{}).(time.Duration); ok { // pgpool sends a script to the primary
			_, err := c.runScript(ctx, &connection{PgConn: conn}, Script{Silence: login})
			return err
		}
		_, err := c.run(ctx, conn)
		return err
	}
	conn, err := firstOf(ctx, eachHost(config), c.connectHost)
	if err != nil {
		return nil, connectError{err}
	}
	c.local.Store(new(conn.Conn().LocalAddr()))
	return conn, nil
}

// close closes the connection unless it is nil.
func (c *connection) close() {
	if c != nil {
		ctx, cancel := context.WithTimeout(context.Background(), closeMax)
		defer cancel()
		_ = c.Close(ctx) // no request is under way
	}
}
