//go:build system

package main

import (
	"bufio"
	"context"
	"io"
	"net/http"
	"strings"
	"testing"
)

// Goal: veche model says where it is, shows it there to its own hosts alone, and
// ends when it is told to. Method: serve on a free port, ask, cancel.
func TestModel_ServesUntilItIsTold(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	r, w := io.Pipe()
	defer w.Close()
	done := make(chan error, 1)
	go func() { done <- serveModel(ctx, &modelOptions{listen: "127.0.0.1:0"}, w) }()
	lines := bufio.NewScanner(r)
	if !lines.Scan() || !strings.HasPrefix(lines.Text(), "http://127.0.0.1:") {
		t.Fatalf("it says %q", lines.Text())
	}
	url := lines.Text()
	client := &http.Client{Transport: &http.Transport{DisableKeepAlives: true}}
	go func() { _, _ = io.Copy(io.Discard, r) }() // whatever else it says
	for host, want := range map[string]int{"": 200, "localhost": 200, "evil.example": http.StatusMisdirectedRequest} {
		script := strings.TrimSuffix(url, "model") + "web/shared/files.js"
		req, err := http.NewRequestWithContext(t.Context(), "GET", script, nil)
		if err != nil {
			t.Fatal(err)
		}
		req.Host = host
		res, err := client.Do(req)
		if err != nil {
			t.Fatal(err)
		}
		res.Body.Close()
		if res.StatusCode != want {
			t.Errorf("Host %q: %d, want %d", host, res.StatusCode, want)
		}
	}
	res, err := client.Get(strings.TrimSuffix(url, "model"))
	if err != nil {
		t.Fatal(err)
	}
	res.Body.Close()
	if res.Request.URL.String() != url {
		t.Errorf("the root leads to %s", res.Request.URL)
	}
	cancel()
	if err := <-done; err != nil {
		t.Errorf("it ends with %v", err)
	}
}
