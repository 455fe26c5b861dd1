package server

import (
	"bufio"
	"io"
	"net/http"
	"strings"
	"testing"
	"time"

	"veche/host"
	"veche/internal/consensus/progress"
	"veche/internal/dev/testenv"
	"veche/raft"
)

const patroniAgent = "Patroni/3.0.2 Python/3.11.2 Linux"

// begin sends a request in JSON with a header, and returns when the response has begun.
func (r *rig) begin(t *testing.T, path, name, value string) *http.Response {
	body := strings.NewReader(`{"key":"YQ==","ID":1,"create_request":{"key":"YQ=="}}`)
	req, err := http.NewRequestWithContext(t.Context(), http.MethodPost, r.clientURL("/v3/"+path), body)
	testenv.Check(t, err)
	req.Header.Set(name, value)
	res, err := r.http.Do(req)
	testenv.Check(t, err)
	t.Cleanup(func() { res.Body.Close() })
	return res
}

// Goal: each client of the gateway is told the cause at once, and gets the end that makes it move on.
func TestGateway_RefusesSoThatClientsMoveOn(t *testing.T) {
	for cause, change := range map[string]func(*fakeNode){
		"no leader":  leaderless,
		"is stuck":   away(progress.Link),
		"lacks room": func(n *fakeNode) { n.status.NoRoom = true },
		"catching up": func(n *fakeNode) {
			n.status.Config = raft.Configuration{Members: []raft.Member{{ID: 0xa2}}, Voters: []raft.NodeID{0xa2}}
		},
	} {
		withRig(t, nil, func(t *testing.T, r *rig) {
			r.node.change(change)
			<-time.After(5 * time.Second)
			for _, path := range []string{"kv/put", "lease/keepalive"} {
				for _, client := range []struct {
					header, value string
					silent        bool
					end           error
				}{
					{"User-Agent", "curl", true, nil},
					{"User-Agent", patroniAgent, false, io.ErrUnexpectedEOF},
					{"Grpc-Metadata-Hasleader", "true", false, nil},
				} {
					began := time.Now()
					res := r.begin(t, path, client.header, client.value)
					in := bufio.NewReader(res.Body)
					if text, _ := in.ReadString('}'); res.StatusCode != http.StatusServiceUnavailable || !strings.Contains(text, cause) || time.Since(began) > time.Second {
						t.Errorf("%s, %s, %v: %s %s after %v", cause, path, client, res.Status, text, time.Since(began))
					}
					_, err := in.ReadString('\n')
					took := time.Since(began)
					if err == nil || err == io.EOF {
						_, err = io.ReadAll(in)
					}
					if err != client.end || client.silent != (took >= 7*time.Second) || took > 8*time.Second {
						t.Errorf("%s, %s, %v: the line ends after %v, and the response with %v", cause, path, client, took, err)
					}
				}
			}
		})
	}
}

// Goal: a client behind one address connects anew after a refusal, and keeps its connection after any other answer.
func TestGateway_RefusalClosesTheConnection(t *testing.T) {
	for name, x := range map[string]struct {
		change func(*fakeNode)
		closes bool
	}{
		"stuck":           {away(progress.Machine), true},
		"no leader":       {leaderless, true},
		"no room":         {func(n *fakeNode) { n.status.NoRoom = true }, true},
		"unknown outcome": {func(n *fakeNode) { n.fail = host.ErrUnknown }, false},
		"too large":       {func(n *fakeNode) { n.fail = host.ErrTooLarge }, false},
	} {
		withRig(t, nil, func(t *testing.T, r *rig) {
			r.node.change(x.change)
			<-time.After(5 * time.Second)
			res := r.begin(t, "kv/put", "Grpc-Metadata-Hasleader", "true")
			if res.StatusCode == http.StatusOK || res.Close != x.closes {
				t.Errorf("%s: %s, and it closes the connection: %v", name, res.Status, res.Close)
			}
		})
	}
}

// Goal: an open stream that requires a leader ends without a delay, and a refusal as soon as the member serves again
// or stops.
func TestGateway_HoldsNoResponseInVain(t *testing.T) {
	withRig(t, nil, func(t *testing.T, r *rig) {
		for i, x := range []struct {
			path, needsLeader string
			then              func()
		}{
			{"watch", "true", func() { r.node.change(away(progress.Link)) }},
			{"kv/put", "false", func() { r.node.change(func(n *fakeNode) { n.status.Verdict = progress.Verdict{} }) }},
			{"watch", "true", func() { r.node.change(away(progress.Link)) }},
			{"watch", "false", func() { r.s.Stop(t.Context()) }},
		} {
			res, began := r.begin(t, x.path, "Grpc-Metadata-Hasleader", x.needsLeader), time.Now()
			x.then()
			if text, err := io.ReadAll(res.Body); err != nil || !strings.Contains(string(text), "is stuck") || time.Since(began) > 2*time.Second {
				t.Errorf("step %d: %s, %v after %v", i, text, err, time.Since(began))
			}
		}
	})
}

// Goal: Patroni gets a complete error only if the other members would give the same.
func TestGateway_BreaksOnlyErrorsOfThisMember(t *testing.T) {
	withRig(t, nil, func(t *testing.T, r *rig) {
		for fail, want := range map[error]error{host.ErrStopped: io.ErrUnexpectedEOF, host.ErrUnknown: io.ErrUnexpectedEOF, host.ErrLogFull: io.ErrUnexpectedEOF, host.ErrTooLarge: nil} {
			r.node.change(func(n *fakeNode) { n.fail = fail })
			if _, err := io.ReadAll(r.begin(t, "lease/keepalive", "User-Agent", patroniAgent).Body); err != want {
				t.Errorf("%v: the response ends with %v", fail, err)
			}
		}
	})
}
