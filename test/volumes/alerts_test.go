//go:build faults && linux

package volumes

import (
	"crypto/x509"
	"errors"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"strings"
	"syscall"
	"testing"
	"time"

	"veche/internal/dev/testbed"
	"veche/internal/dev/testenv"
	"veche/internal/dev/testpki"
)

// Goal: the shipped alerts are silent on a sound cluster, and fire for hung disks and for a certificate near its end.
// Method: Prometheus scrapes three servers, whose certificates have a third of their 24 hours left. Then one gets an
// older certificate, and two volumes are frozen in turn.
func TestPrometheus_FiresTheShippedAlerts(t *testing.T) {
	testenv.Long(t)
	w, ca := newWorld(t, testbed.Options{}, disk{"ext4", 512}, disk{"ext4", 512}, disk{"ext4", 512}), testpki.New(t, testpki.Cfssl)
	issue := func(name string, left time.Duration) testpki.Pair {
		return ca.IssueChanged(name, testpki.Both, []string{"127.0.0.1"}, func(x *x509.Certificate) {
			x.NotBefore, x.NotAfter = time.Now().Add(left-24*time.Hour), time.Now().Add(left)
		})
	}
	var last testpki.Pair
	for _, m := range w.Members {
		last = issue(m.Name, 8*time.Hour)
		m.Serve(append(ca.Flags("peer-", last), "--listen-peer=https://"+m.PeerAddr(), "--initial-cluster="+strings.ReplaceAll(testbed.List(w.Members...), "=", "=https://"))...)
	}
	w.Settle().Put("k", "v", 0)
	holds := w.Prometheus("../../deploy/prometheus/alerts.yaml",
		map[string][]string{"veche": {w.n1.HTTPAddr(), w.n2.HTTPAddr(), w.n3.HTTPAddr()}})
	holds(`count(count_over_time(veche_certificate_expiry_timestamp_seconds{kind="own"}[1h]) > 10) == 3`)
	holds(`absent(ALERTS)`) // none is pending either
	holds(`absent_over_time(ALERTS{alertstate="firing"}[1h])`)

	old := issue("n3", 4*time.Hour)
	w.check(errors.Join(os.Rename(old.Cert, last.Cert), os.Rename(old.Key, last.Key)))
	followers := w.Others(w.Leader())
	for k, m := range followers {
		defer w.freeze(m)()
		if code, text := w.Veche("status", "--endpoints", m.ClientAddr(), "--timeout=1m"); code != k+1 || !strings.Contains(text, m.Name+" is stuck") {
			t.Fatalf("the status exits with %d:\n%s", code, text)
		}
		holds(fmt.Sprintf(`ALERTS{alertname="VecheMemberStuck",alertstate="firing",cause="disk",name=%q}`, m.Name))
		w.answers(m, "/livez", http.StatusOK)
	}
	holds(`ALERTS{alertname="VecheWritesBlocked",alertstate="firing"}`)
	holds(`ALERTS{alertname="VecheCertificateExpires",alertstate="firing",subject="CN=n3"}`)
	holds(`count(ALERTS{alertname="VecheCertificateExpires"}) == 1 and sum(up) == 3`)
}

// freeze makes all writes to a member's volume wait. A process that waits so cannot be killed. Therefore a shell
// thaws the volume when its input ends, which it also does if the test dies.
func (w *world) freeze(m *testbed.Member) (thaw func()) {
	guard := exec.Command("sh", "-c", `read line; exec fsfreeze --unfreeze "$0"`, volumeOf(m))
	guard.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	in, err := guard.StdinPipe()
	w.check(err)
	w.check(guard.Start())
	w.check(exec.Command("fsfreeze", "--freeze", volumeOf(m)).Run())
	return func() { w.check(errors.Join(in.Close(), guard.Wait())) }
}
