//go:build linux

package kubelet

import (
	"bytes"
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"time"
)

// requestMax bounds a request that is no watch.
const requestMax = 30 * time.Second

// errGone is the answer about an object that does not exist.
var errGone = errors.New("no such object")

// fields is an object in JSON.
type fields = map[string]any

// An API is a client of an API server on loopback.
type API struct {
	addr, token string
	client      *http.Client
}

// NewAPI returns a client that trusts the certificates of a file in PEM.
func NewAPI(addr, token string, authority []byte) *API {
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM(authority)
	return &API{addr, token, &http.Client{Transport: &http.Transport{TLSClientConfig: &tls.Config{RootCAs: roots}, ForceAttemptHTTP2: true}}}
}

// Get reads an object or a list.
func (a *API) Get(ctx context.Context, path string, answer any) error {
	return a.Do(ctx, http.MethodGet, path, nil, answer)
}

// Do sends a request. The body and the answer may be nil.
func (a *API) Do(ctx context.Context, method, path string, body map[string]any, answer any) error {
	ctx, cancel := context.WithTimeout(ctx, requestMax)
	defer cancel()
	stream, err := a.open(ctx, method, path, body)
	if err != nil {
		return err
	}
	defer stream.Close()
	return json.NewDecoder(stream).Decode(&answer)
}

func (a *API) open(ctx context.Context, method, path string, body fields) (io.ReadCloser, error) {
	var text bytes.Buffer
	if body != nil {
		if err := json.NewEncoder(&text).Encode(body); err != nil {
			return nil, err
		}
	}
	r, err := http.NewRequestWithContext(ctx, method, "https://"+a.addr+path, &text)
	if err != nil {
		return nil, err
	}
	r.Header.Set("Authorization", "Bearer "+a.token)
	r.Header.Set("Content-Type", "application/json")
	if method == http.MethodPatch {
		r.Header.Set("Content-Type", "application/strategic-merge-patch+json")
	}
	res, err := a.client.Do(r)
	if err != nil {
		return nil, err
	}
	if res.StatusCode/100 == 2 {
		return res.Body, nil
	}
	defer res.Body.Close()
	if res.StatusCode == http.StatusNotFound {
		return nil, fmt.Errorf("%s %s: %w", method, path, errGone)
	}
	message, _ := io.ReadAll(res.Body) // the status may have to do
	return nil, fmt.Errorf("%s %s: %s: %s", method, path, res.Status, message)
}

func timestamp() string { return time.Now().UTC().Format(time.RFC3339) }
