package main

import (
	"bytes"
	"encoding/binary"
	"encoding/pem"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"unicode/utf16"

	"veche/internal/sys/secure"
)

// keyFiles is a directory of veche certs with two authorities. Each has revoked a client.
type keyFiles struct {
	t       *testing.T
	dir     string
	token   string
	revoked []*secure.Keys
}

func newKeyFiles(t *testing.T) keyFiles {
	f, next := keyFiles{t: t, dir: t.TempDir()}, keyFiles{t: t, dir: t.TempDir()}
	certs(t, f.dir, "n1=127.0.0.1")
	certs(t, next.dir, "n1=127.0.0.1")
	both := f.read("ca.crt") + next.read("ca.crt")
	for _, x := range []keyFiles{f, next} {
		x.write("ca.crt", both)
		certs(t, x.dir, "--role", "writer", "job")
		f.revoked = append(f.revoked, openKeys(t, filepath.Join(x.dir, "job")))
		certs(t, x.dir, "--revoke", "job")
	}
	f.write("ca.crl", f.read("ca.crl")+next.read("ca.crl"))
	f.token = strings.TrimSpace(certs(t, f.dir, "--role", "reader", "--token", "board"))
	return f
}

func (f keyFiles) copy(t *testing.T) keyFiles {
	from := os.DirFS(f.dir)
	f.t, f.dir = t, t.TempDir()
	if err := os.CopyFS(f.dir, from); err != nil {
		t.Fatal(err)
	}
	return f
}

func (f keyFiles) read(name string) string {
	b, err := os.ReadFile(filepath.Join(f.dir, name))
	if err != nil {
		f.t.Fatal(err)
	}
	return string(b)
}

func (f keyFiles) write(name, text string) {
	if err := os.WriteFile(filepath.Join(f.dir, name), []byte(text), 0o600); err != nil {
		f.t.Fatal(err)
	}
}

// inForce fails unless the server n1 knows the token and all revocations.
func (f keyFiles) inForce() {
	f.t.Helper()
	server := openKeys(f.t, filepath.Join(f.dir, "n1"))
	if i := server.Token(f.token); i.Name != "board" || i.Role != secure.Reader {
		f.t.Errorf("the token is that of %q", i)
	}
	for k, client := range f.revoked {
		if _, err := seenAs(f.t, server, client); err == nil || !strings.Contains(err.Error(), "was revoked") {
			f.t.Errorf("revoked client %d: %v", k, err)
		}
	}
}

// refused fails unless the reader of a file, a server or veche certs, refuses it by its name.
func (f keyFiles) refused(name string) {
	f.t.Helper()
	var said bytes.Buffer
	if !strings.HasPrefix(name, "n1/") {
		if run(f.t.Context(), []string{"certs", "--dir", f.dir}, &said, &said) == 0 {
			said.Reset()
		}
	} else if _, err := secure.Open(filepath.Join(f.dir, "n1"), nil); err != nil {
		said.WriteString(err.Error())
	}
	if !strings.Contains(said.String(), filepath.Base(name)) {
		f.t.Errorf("%s is not refused by its name: %q", name, &said)
	}
}

var pemFiles = []string{"ca.crt", "ca.key", "ca.crl", "issued.crt", "n1/tls.crt", "n1/tls.key", "n1/ca.crt", "n1/ca.crl"}

func asUTF16(order binary.AppendByteOrder) func(string) string {
	return func(s string) string {
		var b []byte
		for _, u := range utf16.Encode([]rune("\ufeff" + s)) {
			b = order.AppendUint16(b, u)
		}
		return string(b)
	}
}

func replacing(old, by string, n int) func(string) string {
	return func(s string) string { return strings.Replace(s, old, by, n) }
}

// Files mean the same however they were saved: to a server, and to veche certs, which writes
// them again with one more revocation.
func TestKeyFiles_AsEditorsSaveThem(t *testing.T) {
	plain := newKeyFiles(t)
	for name, save := range map[string]func(string) string{
		"byte order mark":    func(s string) string { return "\ufeff" + s },
		"mark in the middle": replacing("-----BEGIN", "\ufeff-----BEGIN", -1),
		"UTF-16LE":           asUTF16(binary.LittleEndian),
		"UTF-16BE":           asUTF16(binary.BigEndian),
		"CRLF":               replacing("\n", "\r\n", -1),
		"CR":                 func(s string) string { return "# ours\r" + strings.ReplaceAll(s, "\n", "\r") },
		"indented":           replacing("\n", " \n\t ", -1),
		"one line":           replacing("\n", " ", -1),
		"no final newlines":  replacing("-----\n-----", "----------", -1),
		"notes of openssl":   replacing("-----BEGIN", "Bag Attributes\n    friendlyName: back-end\n---\n-----BEGIN", -1),
	} {
		t.Run(name, func(t *testing.T) {
			f := plain.copy(t)
			for _, file := range append(pemFiles, "tokens", "n1/tokens") {
				f.write(file, save(f.read(file)))
			}
			f.inForce()
			f.revoked = append(f.revoked, openKeys(t, filepath.Join(f.dir, "admin")))
			certs(t, f.dir, "--revoke", "admin")
			f.inForce()
		})
	}
}

// No part of a file is skipped. Each file gets a damaged copy of itself before or after it.
func TestKeyFiles_DamageIsRefused(t *testing.T) {
	plain := newKeyFiles(t)
	for name, damage := range map[string]func(string) string{
		"a dash is missing": replacing("-----BEGIN", "----BEGIN", 1),
		"typographic dash":  replacing("-----", "\u2014\u2013", -1),
		"no BEGIN":          func(s string) string { return s[strings.Index(s, "\n"):] },
		"no boundaries":     replacing("-----", "#", -1),
		"cut off":           func(s string) string { return s[:len(s)-40] },
		"bad base64":        replacing("\nM", "\n?", 1),
		"quoted":            replacing("\n", "\n> ", -1),
		"another END":       replacing("END ", "END OF ", 1),
		"another kind":      strings.NewReplacer("BEGIN ", "BEGIN TRUSTED ", "END ", "END TRUSTED ").Replace,
		"two encodings":     asUTF16(binary.LittleEndian),
		"DER":               func(s string) string { b, _ := pem.Decode([]byte(s)); return string(b.Bytes) + "\n" },
	} {
		t.Run(name, func(t *testing.T) {
			f := plain.copy(t)
			for _, file := range pemFiles {
				good := f.read(file)
				for _, text := range []string{damage(good) + good, good + damage(good)} {
					f.write(file, text)
					f.refused(file)
				}
				f.write(file, good)
			}
			f.inForce()
		})
	}
}

// What would have no effect in a file is refused, and so is a link to nowhere. A combined file of
// certificate and key works.
func TestKeyFiles_MisplacedPartsAreRefused(t *testing.T) {
	plain := newKeyFiles(t)
	for _, c := range []struct{ file, appended string }{
		{"ca.crt", "ca.crl"}, {"ca.crt", "ca.key"}, {"ca.key", "n1/tls.key"}, {"ca.key", "n1/tls.crt"}, {"tokens", "tokens"},
		{"n1/ca.crt", "ca.crl"}, {"n1/ca.crl", "admin/tls.crt"}, {"n1/tokens", "ca.crl"},
		{"n1/tls.crt", "admin/tls.crt"}, {"n1/tls.crt", "admin/tls.key"}, {"n1/tls.key", "admin/tls.key"}, {"n1/tls.key", "ca.crt"},
	} {
		f := plain.copy(t)
		f.write(c.file, f.read(c.file)+f.read(c.appended))
		f.refused(c.file)
	}
	for _, file := range []string{"ca.crl", "n1/ca.crl", "n1/tokens"} {
		f := plain.copy(t)
		name := filepath.Join(f.dir, file)
		if err := errors.Join(os.Remove(name), os.Symlink("unmounted", name)); err != nil {
			t.Fatal(err)
		}
		f.refused(file)
	}
	f := plain.copy(t)
	list, _ := pem.Decode([]byte(f.read("ca.crl")))
	list.Bytes[len(list.Bytes)-1]++ // of the signature
	f.write("ca.crl", string(pem.EncodeToMemory(list)))
	f.refused("ca.crl")
	f.write("ca.crl", "")
	f.refused("ca.crl")

	combined := f.read("n1/tls.crt") + f.read("n1/tls.key")
	f.write("n1/tls.crt", combined)
	f.write("n1/tls.key", combined)
	f.inForce()
}
