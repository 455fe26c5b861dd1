package secure

import (
	"cmp"
	"crypto/rand"
	"crypto/x509"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"veche/internal/dev/testenv"
	"veche/internal/sys/secret"
)

// Goal: keys list what they depend on, and warn only of what needs an operator. Method: files with
// chains and bundles; each certificate is named by its subject, and has a "!" if it causes a warning.
func TestValidities_ListWhatMatters(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		day := func(n int) time.Time { return time.Now().Add(time.Duration(n) * 24 * time.Hour) }
		write := func(text []byte) string {
			name := filepath.Join(t.TempDir(), "file")
			testenv.Check(t, os.WriteFile(name, text, 0o600))
			return name
		}
		keyOf := map[*Authority]string{}
		issue := func(name string, from, to int, by *Authority) *Authority {
			c := &x509.Certificate{NotBefore: day(from), NotAfter: day(to), IsCA: true, BasicConstraintsValid: true}
			c.Subject.CommonName = name
			p, cert, key, err := sign(c, by)
			testenv.Check(t, err)
			a := &Authority{cert, key}
			keyOf[a] = write(p.Key)
			return a
		}
		file := func(all ...*Authority) string {
			var certs []*x509.Certificate
			for _, a := range all {
				certs = append(certs, a.cert)
			}
			return write(encodeCertificates(certs))
		}
		root, ending, ended := issue("root", -900, 900, nil), issue("ending", -900, 5, nil), issue("ended", -900, -1, nil)
		middle, leaf := issue("middle", -900, 9, root), issue("n1", 0, 90, root)
		longer := *ending.cert
		longer.NotAfter = day(800)
		der, err := x509.CreateCertificate(rand.Reader, &longer, &longer, ending.key.Public(), ending.key)
		testenv.Check(t, err)
		renewed := &Authority{cert: &x509.Certificate{Raw: der}}
		type list = []*Authority
		for _, x := range []struct {
			name  string
			shown list
			files Files
			want  string
		}{
			{"15 days left", list{issue("n1", -700, 15, root)}, Files{}, "own n1"},
			{"13 days left", list{issue("n1", -700, 13, root)}, Files{}, "own n1!"},
			{"short-lived, a third left", list{issue("n1", -2, 1, root)}, Files{}, "own n1"},
			{"short-lived, not renewed", list{issue("n1", -11, 1, root)}, Files{}, "own n1!"},
			{"not valid yet", list{issue("n1", 1, 90, root)}, Files{}, "own n1!"},
			{"intermediate", list{issue("n1", 0, 90, middle), middle, root}, Files{Authorities: file(root)}, "chain middle!, own n1, authority root"},
			{"own authority has expired", list{issue("n1", -9, 90, ended)}, Files{Authorities: file(root, ended)}, "authority ended!, own n1, authority root"},
			{"leftovers", list{leaf, ended}, Files{Authorities: file(ended, root, root)}, "own n1, authority root"},
			{"the clients' authority", list{leaf}, Files{Authorities: file(root, ending)}, "authority ending!, own n1, authority root"},
			{"no authority is left", list{leaf}, Files{Authorities: file(ended)}, "authority ended!, own n1"},
			{"renewed authority", list{issue("n1", 0, 90, ending)}, Files{Authorities: file(ending, renewed)}, "own n1, authority ending"},
			{"another one for dialing", list{leaf}, Files{ClientCert: file(middle), ClientKey: keyOf[middle]}, "own middle!, own n1"},
			{"--auto-tls", list{ending}, Files{AnyServer: true, Use: ForClients}, "self-signed ending!"},
			{"--peer-auto-tls", list{ending}, Files{AnyServer: true, Use: ForPeers}, "none"},
		} {
			x.files.Cert, x.files.Key = file(x.shown...), keyOf[x.shown[0]]
			k, err := OpenFiles(x.files, nil)
			testenv.Check(t, err)
			if got := describeValidities(k); got != x.want {
				t.Errorf("%s: %s, want %s", x.name, got, x.want)
			}
		}
		k, err := OpenSecret(secret.Source{File: write([]byte(secret.New()))}, Identity{"prod", Member, "n1"}, nil)
		if testenv.Check(t, err); len(k.Validities()) > 0 {
			t.Errorf("a secret has %s", describeValidities(k))
		}
	})
}

func describeValidities(k *Keys) string {
	var all []string
	for _, v := range k.Validities() {
		text := fmt.Sprint(v.Place, " ", strings.TrimPrefix(v.Subject, "CN="))
		if v.Warning(time.Now()) != "" {
			text += "!"
		}
		all = append(all, text)
	}
	return cmp.Or(strings.Join(all, ", "), "none")
}
