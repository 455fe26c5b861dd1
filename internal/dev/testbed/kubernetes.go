package testbed

import (
	"crypto/tls"
	"fmt"
	"io"
	"log"
	"net/http"

	"veche/internal/dev/testenv"
	"veche/internal/dev/testpki"
)

// The names in the bed's Kubernetes.
const (
	Namespace = "shop"
	LeaseName = "job"
)

// A Kubernetes is an API server on a machine of its own, with one Lease and the pods of one Deployment.
// It has no kubelet, so the test starts and ends the processes of the pods.
// The kinds of its requests are "get leases", "update leases", "get pods" and "list pods".
type Kubernetes struct {
	*Store
	authority *testpki.Authority
	identity  tls.Certificate
	server    *http.Server // nil while it is down

	// Store.mu guards the rest, and each pod.
	serial int // the latest version, UID or token
	lease  LeaseCopy
	pods   []*pod
	faults apiFaults
}

// AddKubernetes starts an API server with a blank Lease and no pods. With Processes it needs Linux, and its
// links have no faults.
func (c *Cluster) AddKubernetes() *Kubernetes {
	c.Helper()
	k := &Kubernetes{Store: c.newStore("Kubernetes", apiPort)}
	k.Recreate()
	k.RotateAuthority()
	c.Cleanup(k.stop)
	return k
}

// RotateTokens gives each pod a new token, and refuses the old ones.
func (k *Kubernetes) RotateTokens() {
	k.change("issues new tokens", func() {
		for _, p := range k.pods {
			k.mount(p)
		}
	})
}

// RotateAuthority starts the server again with a certificate of a new authority, and gives that to the pods.
func (k *Kubernetes) RotateAuthority() {
	k.stop()
	k.authority = testpki.New(k.c, testpki.Cfssl)
	k.identity = k.authority.Issue("kube-apiserver", testpki.Server, k.addr.Addr().String()).TLS
	k.RotateTokens()
	k.start()
}

func (k *Kubernetes) start() {
	l, err := k.listen(k.addr.String())
	testenv.Check(k.c, err)
	config := &tls.Config{Certificates: []tls.Certificate{k.identity}, CurvePreferences: []tls.CurveID{tls.X25519}} // the cheapest
	server := &http.Server{Handler: k.routes(), ErrorLog: log.New(io.Discard, "", 0)}
	k.server = server
	k.c.tasks.Go(func() { _ = server.Serve(tls.NewListener(l, config)) }) // it ends with stop
	k.c.rest()                                                            // from now on, Close frees the port
}

func (k *Kubernetes) stop() {
	if k.server != nil {
		_ = k.server.Close() // its listener is open
		k.server = nil
	}
}

// next returns a text that it has not returned before.
func (k *Kubernetes) next() string {
	k.serial++
	return fmt.Sprint(k.serial)
}
