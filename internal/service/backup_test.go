package service

import (
	"bytes"
	"errors"
	"io"
	"strings"
	"testing"
	"testing/iotest"

	"veche/internal/service/api"
	"veche/raft"
)

func load(b []byte) (*Backup, api.BackupContents, error) {
	k, err := OpenBackup(bytes.NewReader(b))
	if err != nil {
		return nil, api.BackupContents{}, err
	}
	c, err := k.Load()
	return k, c, err
}

func saved(t testing.TB) []byte {
	t.Helper()
	var b bytes.Buffer
	head := api.BackupHead{Cluster: "c1", Index: 9, Term: 2}
	if err := writeBackup(&b, &head, func(w io.Writer) error { _, err := w.Write(bytes.Repeat([]byte("state"), 70)); return err }); err != nil {
		t.Fatal(err)
	}
	return b.Bytes()
}

func readState(r io.Reader) (string, error) {
	k, err := OpenBackup(r)
	if err != nil {
		return "", err
	}
	b, err := io.ReadAll(k)
	return string(b), err
}

// Goal: only an intact backup is read to its end, and the error says what is wrong.
// Method: change each byte, cut at each length, add bytes; then other files.
func TestBackup_OnlyAnIntactOneIsRead(t *testing.T) {
	good := saved(t)
	if got, err := readState(iotest.OneByteReader(bytes.NewReader(good))); err != nil || got != strings.Repeat("state", 70) {
		t.Fatalf("read %q, %v", got, err)
	}
	for i := range good {
		bad := bytes.Clone(good)
		bad[i] ^= 4
		if _, err := readState(bytes.NewReader(bad)); err == nil {
			t.Errorf("byte %d was changed, and nothing is said", i)
		}
		if _, err := readState(bytes.NewReader(good[:i])); err == nil {
			t.Errorf("it was cut after %d bytes, and nothing is said", i)
		}
	}
	newer := bytes.Clone(good)
	newer[8]++
	floor := bytes.Clone(good)
	floor[8] = byte(raft.LevelNow + 1)
	broken := errors.New("broken")
	for _, x := range []struct {
		name string
		r    io.Reader
		want string
	}{
		{"more bytes", bytes.NewReader(append(bytes.Clone(good), 0)), "damaged"},
		{"a newer format", bytes.NewReader(newer), "newer program"},
		{"a higher floor", bytes.NewReader(floor), "newer program"},
		{"a file of etcd", bytes.NewReader(append(make([]byte, 16), 0xED, 0xDA, 0x0C, 0xED, 2, 0, 0, 0)), "backup of etcd"},
		{"a text", strings.NewReader("once upon a time there was a cluster"), "not a backup"},
		{"nothing", strings.NewReader(""), "not a backup"},
		{"an error", io.MultiReader(bytes.NewReader(good[:400]), iotest.ErrReader(broken)), "broken"},
	} {
		if _, err := readState(x.r); err == nil || !strings.Contains(err.Error(), x.want) {
			t.Errorf("%s: %v, want %q", x.name, err, x.want)
		}
	}
}

// FuzzBackup checks that no input causes a panic.
func FuzzBackup(f *testing.F) {
	f.Add(saved(f))
	f.Fuzz(func(t *testing.T, b []byte) {
		if k, _, err := load(b); err == nil && k.Index == 0 {
			t.Error("a backup without an index was read")
		}
	})
}
