package secret

import (
	"crypto/ed25519"
	b64 "encoding/base64"
	"encoding/hex"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

const (
	one   = "9f3c71e0b85d24a6c7e19b0358fd62a4"
	other = "q7Zk2VxN+0bT/e9RmLw4Yg=="
)

// Goal: a file gives the same secrets however it was saved.
func TestParse_ReadsWhatPeopleSave(t *testing.T) {
	utf16 := "\xff\xfe" + strings.Join(strings.Split(one+"\r\n"+other, ""), "\x00") + "\x00"
	for _, text := range []string{
		one + "," + other, one + ", " + other + ",", one + " " + other, one + "\n" + other + "\n", "\ufeff" + one + "\r\n\r\n" + other + "\r\n\x1a",
		`"` + one + `,` + other + `"`, "# until May\n'" + one + "' # old\n\t" + other + "\u00a0", utf16, one + " " + one + " " + other,
	} {
		if got, err := Parse([]byte(text)); err != nil || !slices.Equal(got, []string{one, other}) {
			t.Errorf("%q gives %q, %v", text, got, err)
		}
	}
}

// Goal: what could be guessed is refused with its cause, and no error repeats it.
func TestParse_RefusesWhatCouldBeGuessed(t *testing.T) {
	for text, cause := range map[string]string{
		"":         "has no secret",
		"# " + one: "has no secret",
		strings.Repeat(other[:16], 4) + "\r\n" + other: "wrapped onto several lines",
		(one + one)[:60] + "\n" + one + "\n":           "wrapped onto several lines",
		strings.Repeat(other[:16], 4) + " " + other:    "wrapped onto several lines",
		"/mnt/k8s/Prod2/vault/JobQueue/key":            "the name of a file",
		"changeme":                                     "at most 48 bits",
		one[1:]:                                        "at most 124 bits",
		other[1:]:                                      "at most 126 bits",
		one + ",hunter2":                               "secret 2 of 2 has at most",
		one + " " + other + " " + New():                "it has 3 secrets",
		"VECHE_SECRET=" + one:                          "neither hexadecimal nor base64",
		"p@ssw0rd!p@ssw0rd!p@ssw0rd!":                  "neither hexadecimal nor base64",
		"correct horse battery staple":                 "secret 1 of 4 has at most",
		"correcthorsebatterystaple":                    "does not look random",
		"Our-production-cluster-secret":                "does not look random",
		"3f2504e0-4f89-41d3-9a0c-0305e82c3301":         "does not look random",
		strings.Repeat("0", 64):                        "does not look random",
		strings.Repeat("deadbeef", 8):                  "does not look random",
		strings.Repeat(one[:16], 2):                    "does not look random",
		"0123456789abcdeffedcba9876543210":             "does not look random",
		"aB3aB3aB3aB3aB3aB3aB3aB3aB3aB3aB3aB3aB":       "does not look random",
	} {
		if _, err := Parse([]byte(text)); err == nil || !strings.Contains(err.Error(), cause) || len(text) > 7 && strings.Contains(err.Error(), text[len(text)-7:]) {
			t.Errorf("%q: %v, want %q", text, err, cause)
		}
	}
}

// Goal: secrets from the usual generators are accepted. Method: 20,000 of each form, from a fixed seed.
func TestParse_AcceptsRandomSecrets(t *testing.T) {
	for name, form := range map[string]struct {
		bytes, refusedMax int
		encode            func([]byte) string
	}{
		"hex 16": {16, 0, hex.EncodeToString}, "hex 32": {32, 0, hex.EncodeToString}, "hex 1024": {1024, 0, hex.EncodeToString},
		"base64 16": {16, 40, b64.StdEncoding.EncodeToString}, "base64 32": {32, 4, b64.StdEncoding.EncodeToString}, "base64url 48": {48, 0, b64.RawURLEncoding.EncodeToString},
	} {
		refused, b, random := 0, make([]byte, form.bytes), rand.NewChaCha8([32]byte{})
		for range 20_000 / (1 + form.bytes/100) {
			_, _ = random.Read(b)
			if check(form.encode(b)) != nil {
				refused++
			}
		}
		if t.Log(name, refused); refused > form.refusedMax {
			t.Errorf("%d secrets of the form %s were refused", refused, name)
		}
	}
	if two, err := Parse([]byte(New() + "\n" + New() + "\n")); err != nil || len(two) != 2 || len(two[0]) != 64 {
		t.Errorf("two new secrets give %q, %v", two, err)
	}
}

// Goal: every release derives the same authority. Method: OpenSSL's HKDF and Ed25519 have computed the key.
func TestAuthority_NeverChanges(t *testing.T) {
	cert, _, err := authorityOf(one)
	if err != nil {
		t.Fatal(err)
	}
	if got := hex.EncodeToString(cert.PublicKey.(ed25519.PublicKey)); got != "e9685b6450c6a3745972afd7c0a163d13d817cbd91824f733aecac3739950315" || cert.Subject.String() != "CN=veche secret" {
		t.Errorf("the authority is %s with the key %s", cert.Subject, got)
	}
}

// Goal: a secret is not shown by mistake, and no child inherits it.
func TestSource_KeepsItsSecret(t *testing.T) {
	t.Setenv(Variable, one)
	t.Setenv(FileVariable, "")
	s, err := FromVariables()
	if got, _ := s.Secrets(nil); err != nil || !slices.Equal(got, []string{one}) {
		t.Fatal(got, err)
	}
	if shown := fmt.Sprintf("%v %+v %#v", s, s, s); strings.Contains(shown, one) {
		t.Error(shown)
	}
	if taken := TakeVariables(); !slices.Contains(taken, Variable+"="+one) || strings.Contains(strings.Join(os.Environ(), " "), Variable) {
		t.Errorf("took %q, and left %q", taken, os.Environ())
	}
	for file, cause := range map[string]string{
		one: "looks like a secret", one + "," + other: "looks like a secret", t.TempDir(): "no regular file", filepath.Join("no", "file"): "no such file",
	} {
		if err := (Source{File: file}).CheckFile(); err == nil || !strings.Contains(err.Error(), cause) || strings.Contains(err.Error(), one) {
			t.Errorf("%s: %v", file, err)
		}
	}
}
