//go:build install

package install

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"strings"
	"testing"
	"time"

	"veche/internal/dev/loopback"
)

// dataDir is the data of a cluster of one server.
type dataDir struct {
	path  string
	value string // of the last put; "" before the cluster is founded
}

// serve checks that a program names its version, becomes the leader, has the previous program's
// put, takes another one, and serves the model.
func (d *dataDir) serve(t *testing.T, program, version string) {
	p, at := place{dir: t.TempDir()}, freeAddresses(t, 3)
	if got := p.run(t, program, "--version"); !strings.HasPrefix(got, "veche "+version) {
		t.Errorf("--version prints %q, want %s", got, version)
	}
	verb := "serve"
	if d.value == "" {
		verb = "found"
	}
	var log bytes.Buffer
	server := exec.Command(program, verb, "--name", "n1", "--data-dir", d.path, "--listen-client", at[0], "--listen-peer", at[1], "--listen-http", at[2])
	server.Dir, server.Stderr = p.dir, &log
	must(t, server.Start())
	defer func() {
		if err := errors.Join(server.Process.Signal(os.Interrupt), server.Wait()); err != nil || t.Failed() {
			t.Errorf("the server ended with %v:\n%s", err, &log)
		}
	}()
	for deadline := time.Now().Add(time.Minute); ; <-time.After(20 * time.Millisecond) {
		if err := serves(at[2]+"/leader", `"here":true`); err == nil || time.Now().After(deadline) {
			must(t, err)
			break
		}
	}
	if d.value != "" {
		equal(t, "the previous put", p.run(t, program, "get", "by", "--endpoints", at[0]), d.value)
	}
	d.value = program
	p.run(t, program, "put", "by", d.value, "--endpoints", at[0])
	equal(t, "the put", p.run(t, program, "get", "by", "--endpoints", at[0]), d.value)
	for path, want := range map[string]string{"/model": "<script", "/built/model.wasm.gz": "\x00asm", "/built/lab.wasm.gz": "\x00asm"} {
		must(t, serves(at[2]+path, want))
	}
}

// serves returns an error unless a page is there and contains want.
func serves(page, want string) error {
	res, err := (&http.Client{Timeout: time.Minute}).Get("http://" + page)
	if err != nil {
		return err
	}
	body, err := io.ReadAll(res.Body)
	if res.StatusCode != http.StatusOK || !bytes.Contains(body, []byte(want)) {
		err = fmt.Errorf("%s: %s, %.100q", page, res.Status, body)
	}
	return errors.Join(err, res.Body.Close())
}

func freeAddresses(t *testing.T, n int) (addrs []string) {
	held, claims, err := loopback.HoldPorts(n)
	must(t, err)
	for k, l := range held {
		addrs = append(addrs, l.Addr().String())
		must(t, l.Close())
		t.Cleanup(func() { must(t, claims[k].Close()) })
	}
	return addrs
}
