package kube

import (
	"bytes"
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"strconv"
	"strings"
	"time"

	"veche/internal/sys/network"
)

// A request is one call of the API.
type request struct {
	verb, object string // for messages; the verb is that of a Role
	path         string
	body         []byte // nil unless the verb is update or create
}

// A refusal is an answer other than 200. Its exported fields are empty unless it is a Status of Kubernetes.
type refusal struct {
	code                  int
	Kind, Reason, Message string
	Details               struct{ Kind, Name string }
}

func (r *refusal) Error() string {
	return strings.TrimSuffix(fmt.Sprintf("the answer is %d %s: %.500s", r.code, http.StatusText(r.code), r.Message), ": ")
}

// isAbsent reports whether Kubernetes itself has said that it does not have an object. A proxy may answer 404 too.
func isAbsent(err error, resource, name string) bool {
	r, ok := errors.AsType[*refusal](err)
	return ok && r.code == http.StatusNotFound && r.Reason == "NotFound" && r.Details.Kind == resource && r.Details.Name == name
}

// call makes a request, and decodes its answer into each of some values.
func (c *Client) call(ctx context.Context, q request, into ...any) error {
	for tries := 1; ; tries++ {
		body, err := c.send(ctx, q)
		for k := 0; k < len(into) && err == nil; k++ {
			err = json.Unmarshal(body, into[k])
		}
		switch r, refused := errors.AsType[*refusal](err); {
		case err == nil:
			return nil
		case refused && r.code == http.StatusTooManyRequests && tries < triesMax:
			continue
		case refused && r.code == http.StatusForbidden && strings.Contains(r.Message, "cannot "+q.verb+" resource"):
			return c.lackOfRight(q) // no Role helps if an admission policy refuses
		case refused && r.code == http.StatusForbidden && strings.Contains(r.Message, "cannot update resource"):
			return c.lackOfRight(request{verb: "update", object: q.object}) // a creation needs both rights
		}
		return fmt.Errorf("%s %s at the API server %s: %w", q.verb, q.object, c.Server, err)
	}
}

// Pause returns for how much longer the server has asked to get no request, or 0.
func (c *Client) Pause() time.Duration {
	if until := c.quietUntil.Load(); until != nil {
		return max(time.Until(*until), 0)
	}
	return 0
}

// send sends a request once, and returns the body of a 200.
func (c *Client) send(ctx context.Context, q request) ([]byte, error) {
	if left := c.Pause(); left > 0 {
		select {
		case <-time.After(left):
		case <-ctx.Done():
			return nil, fmt.Errorf("it has too many requests, and has asked for a pause: %w", ctx.Err())
		}
	}
	res, body, err := c.exchange(ctx, q)
	if err != nil || res.StatusCode >= http.StatusInternalServerError {
		c.transport.CloseIdleConnections() // a new connection may reach another server
	}
	switch {
	case err != nil:
		return nil, err
	case len(body) > answerBytesMax:
		return nil, fmt.Errorf("the answer has more than %d bytes", answerBytesMax)
	case res.StatusCode == http.StatusOK, res.StatusCode == http.StatusCreated:
		return body, nil
	case res.StatusCode == http.StatusTooManyRequests, res.Header.Get("Retry-After") != "":
		seconds, _ := strconv.ParseInt(res.Header.Get("Retry-After"), 10, 32) // without one, the shortest pause applies
		pause := min(time.Duration(max(seconds, 1))*time.Second, max(pauseMax, c.Timeout))
		c.quietUntil.Store(new(time.Now().Add(pause)))
	}
	r := &refusal{code: res.StatusCode}
	if json.Unmarshal(body, r) != nil || r.Kind != "Status" {
		r = &refusal{code: res.StatusCode}
	}
	return nil, r
}

func (c *Client) exchange(ctx context.Context, q request) (*http.Response, []byte, error) {
	ctx, cancel := context.WithTimeout(ctx, max(requestMax, c.Timeout))
	defer cancel()
	token, err := c.file("token")
	if err != nil {
		return nil, nil, err
	}
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, "https://"+c.Server+q.path, bytes.NewReader(q.body))
	if err != nil {
		return nil, nil, err
	}
	req.Header = http.Header{"Authorization": {"Bearer " + token}, "Accept": {"application/json"}, "User-Agent": {fieldManager}}
	if q.body != nil {
		req.Method = http.MethodPut // which the transport never sends twice
		req.Header.Set("Content-Type", "application/json")
	}
	res, err := c.transport.RoundTrip(req)
	if err != nil {
		return nil, nil, err
	}
	defer res.Body.Close()
	body, err := io.ReadAll(io.LimitReader(res.Body, answerBytesMax+1))
	return res, body, err
}

// connect dials the server, and trusts the authorities that the pod has at this moment.
func (c *Client) connect(ctx context.Context, kind, addr string) (net.Conn, error) {
	ctx, cancel := context.WithTimeout(network.WithDial(ctx, c.dial), requestMax)
	defer cancel()
	authorities, err := c.file("ca.crt")
	if err != nil {
		return nil, err
	}
	config := &tls.Config{RootCAs: x509.NewCertPool()}
	if !config.RootCAs.AppendCertsFromPEM([]byte(authorities)) {
		return nil, fmt.Errorf("ca.crt in %s has no certificate", c.dir)
	}
	config.ServerName, _, _ = net.SplitHostPort(addr) // the dial reports a bad address
	plain, err := network.Dial(ctx, kind, addr)
	if err != nil {
		return nil, err
	}
	conn := tls.Client(plain, config)
	if err := conn.HandshakeContext(ctx); err != nil {
		plain.Close()
		return nil, err
	}
	return conn, nil
}
