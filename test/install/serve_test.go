//go:build install

package install

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"strings"
	"testing"
	"time"

	"veche/internal/dev/testbed"
)

// dataDir is the data of a cluster of one server.
type dataDir struct {
	path  string
	value string // of the last put; "" before the cluster is founded
}

// serve checks that a program names its version, becomes the leader, has the previous program's
// put, takes another one, and serves the model.
func (d *dataDir) serve(t *testing.T, program, version string) {
	p, c := place{dir: t.TempDir()}, testbed.Options{Program: program}.Processes(t, 0)
	if got := p.run(t, program, "--version"); !strings.HasPrefix(got, "veche "+version) {
		t.Errorf("--version prints %q, want %s", got, version)
	}
	m := c.Add("n1")
	if m.Flags = []string{"--data-dir=" + d.path}; d.value == "" {
		m.Found()
	} else {
		m.Serve()
	}
	c.Await(func(context.Context) error { return serves(m.HTTPAddr()+"/leader", `"here":true`) })
	if d.value != "" {
		equal(t, "the previous put", p.run(t, program, "get", "by", "--endpoints", m.ClientAddr()), d.value)
	}
	d.value = program
	p.run(t, program, "put", "by", d.value, "--endpoints", m.ClientAddr())
	equal(t, "the put", p.run(t, program, "get", "by", "--endpoints", m.ClientAddr()), d.value)
	for path, want := range map[string]string{"/model": "<script", "/built/model.wasm.gz": "\x00asm", "/built/lab.wasm.gz": "\x00asm"} {
		must(t, serves(m.HTTPAddr()+path, want))
	}
	m.Process().Signal(os.Interrupt)
	must(t, m.Exit())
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
