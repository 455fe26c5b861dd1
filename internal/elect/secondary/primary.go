package secondary

import (
	"bufio"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"slices"
	"syscall"
	"time"

	"veche/internal/elect/ephemeral"
	"veche/internal/elect/sharedport"
	"veche/internal/rules/founding/restored"
	"veche/internal/rules/sharing"
	"veche/internal/sys/secure"
	"veche/raft"
	"veche/transport"
)

var (
	errSilent   = errors.New("it does not answer")
	errLeaving  = errors.New("it is ending")
	errRestored = errors.New("its voter waits for the other restored voters, and its log says why")
	errReplaced = errors.New("the process that holds the peer port cannot be followed")
)

// hear connects to the primary, and records its reports for as long as more returns true after each.
// Only the first one has a time limit, since a primary that is paused keeps the port.
func (p *Process) hear(ctx context.Context, more func() bool) (err error) {
	defer func() {
		if err != nil {
			p.record(&sharing.Report{Unready: "this candidate does not run at its peer port " + p.addr + ": " + err.Error()}, sharing.Keep)
		}
	}()
	conn, err := p.dialPrimary(ctx)
	if err != nil {
		return explain(err)
	}
	defer conn.Close()
	defer context.AfterFunc(ctx, func() { conn.Close() })()
	_ = conn.SetReadDeadline(time.Now().Add(askMax)) // an error also appears in the next read
	var settings []sharing.Setting
	lines := bufio.NewScanner(conn)
	for lines.Scan() {
		var r sharing.Report
		if json.Unmarshal(lines.Bytes(), &r) != nil {
			return sharedport.ErrUnknown
		}
		if settings == nil {
			settings = p.withOwnPath(r.Settings)
			_ = conn.SetReadDeadline(time.Time{})
		}
		r.Settings = settings
		verdict, why := p.trust.Judge(&r)
		switch verdict {
		case sharing.Stranger:
			if r.Leaving {
				return fmt.Errorf("%s; %w", why, errLeaving)
			}
			return errors.New(why)
		case sharing.Replaced:
			return fmt.Errorf("%w: %s", errReplaced, why)
		}
		if !p.met && !p.holds.Load() {
			p.met = true
			p.log.Info("another process of this candidate holds the peer port; this one is a client of the cluster", "peer", p.addr)
		}
		if p.record(&r, verdict); !more() {
			return nil
		}
	}
	return explain(cmp.Or(lines.Err(), io.EOF))
}

// dialPrimary returns a connection on which reports follow. With keys, both sides have shown those of a member.
func (p *Process) dialPrimary(ctx context.Context) (conn net.Conn, err error) {
	ctx, cancel := context.WithTimeout(ctx, askMax)
	defer cancel()
	if p.trust.Ephemeral {
		conn, err = ephemeral.Dialer(p.keys)(ctx, "tcp", p.addr)
	} else {
		conn, err = transport.DialRequests(ctx, p.keys, raft.ClusterID{}, 0, p.addr)
		if err != nil && p.primaryIsRestored(ctx) {
			err = errRestored
		}
	}
	if err != nil {
		return nil, err
	}
	return conn, sharedport.Request(ctx, conn, sharedport.ReportsRoute)
}

// primaryIsRestored reports whether the primary has yet to agree on a restored cluster. Until then its port has only a
// notice.
func (p *Process) primaryIsRestored(ctx context.Context) bool {
	var r restored.Report
	notice, err := transport.ReadNotice(ctx, p.keys, 0, p.addr, "")
	return err == nil && json.Unmarshal(notice, &r) == nil && r.State != nil && !r.State.Begun
}

// withOwnPath replaces the path of the primary's directory by this process's, if both lead to the same one.
func (p *Process) withOwnPath(settings []sharing.Setting) []sharing.Setting {
	isDir := func(s sharing.Setting) bool { return s.Flag == sharedport.DirFlag }
	if its, own := slices.IndexFunc(settings, isDir), slices.IndexFunc(p.trust.Settings, isDir); its >= 0 && own >= 0 {
		a, _ := os.Stat(settings[its].Value) // nil is the same as no file
		b, _ := os.Stat(p.cfg.DataDir)
		if os.SameFile(a, b) {
			settings[its] = p.trust.Settings[own]
		}
	}
	return settings
}

// explain returns why the primary has not answered, for a person.
func explain(err error) error {
	switch {
	case errors.Is(err, context.DeadlineExceeded), os.IsTimeout(err):
		return errSilent
	case errors.Is(err, errRestored), errors.Is(err, sharedport.ErrUnknown), errors.Is(err, syscall.ECONNREFUSED), secure.IsRefusal(err):
		return err
	}
	return fmt.Errorf("it is ending, or is another program, or only one of the two has --witness, a secret or --tls (%w)", err)
}
