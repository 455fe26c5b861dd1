package kube

import (
	"cmp"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"sync/atomic"
	"time"

	"veche/internal/daemon/platform"
	"veche/internal/rules/founding/roster"
	"veche/internal/sys/network"
)

// A Client asks the API server with the service account of its pod. Any goroutine may use it.
type Client struct {
	Namespace string
	Pod       roster.InstanceID
	Server    string // host:port
	// Timeout raises the limits of a request, and of a pause that the server asks for. The same holds for it.
	Timeout time.Duration

	lease     string
	port      uint16         // the peer port of all pods
	peers     *regexp.Regexp // matches a value of --peers with that port
	account   string         // the name of the service account
	dir       string         // its files
	dial      network.DialFunc
	transport *http.Transport

	own        atomic.Pointer[pod]       // nil until Self has succeeded
	alike      atomic.Bool               // see listUnlabelled
	quietUntil atomic.Pointer[time.Time] // nil until the server has asked for a pause
}

// Open returns a client for a Lease in the pod's namespace. It does not use the network.
func Open(p *platform.Platform, lease string, port uint16) (*Client, error) {
	const word = `[a-z0-9]([-a-z0-9]*[a-z0-9])?`
	if len(lease) > 63 || !regexp.MustCompile(`^`+word+`(\.`+word+`)*$`).MatchString(lease) {
		return nil, fmt.Errorf("%q cannot name a Lease and a label: use up to 63 lower-case letters and digits, with hyphens or dots between them", lease)
	}
	at := p.Kubernetes()
	if at.Host == "" || at.Port == "" {
		return nil, errors.New("a Lease can be used only in a pod, where KUBERNETES_SERVICE_HOST and KUBERNETES_SERVICE_PORT are set")
	}
	c := &Client{
		Server: net.JoinHostPort(at.Host, at.Port), lease: lease, port: port, dir: at.Dir, dial: p.Dial(),
		peers: regexp.MustCompile(fmt.Sprintf(`(dns|kubernetes):\S*:%d\b`, port)),
	}
	// This is HTTP/1.1 without a proxy or redirects. Unlike HTTP/2, it closes the connection of a request that is given up.
	c.transport = &http.Transport{DialTLSContext: c.connect, IdleConnTimeout: idleMax}
	if err := c.identify(); err != nil {
		return nil, err
	}
	return c, nil
}

// Close closes the connections. A request that is under way ends with its context.
func (c *Client) Close() { c.transport.CloseIdleConnections() }

// identify reads the names of the pod and its account from the token. The server checks the signature.
func (c *Client) identify() error {
	token, err := c.file("token")
	if errors.Is(err, fs.ErrNotExist) {
		return lackOfToken("the pod has no token of a service account in " + c.dir)
	} else if err != nil {
		return err
	}
	var claims struct {
		Bound struct {
			Namespace      string
			Pod            roster.InstanceID
			ServiceAccount struct{ Name string }
		} `json:"kubernetes.io"`
	}
	_, rest, _ := strings.Cut(token, ".")
	encoded, _, _ := strings.Cut(rest, ".")
	payload, err := base64.RawURLEncoding.DecodeString(encoded)
	if err != nil || json.Unmarshal(payload, &claims) != nil || claims.Bound.Pod.Name == "" || claims.Bound.Pod.UID == "" {
		return lackOfToken("the token in " + c.dir + " is not bound to a pod; remove the volume that is mounted there")
	}
	c.Pod, c.account = claims.Bound.Pod, claims.Bound.ServiceAccount.Name
	namespace, err := c.file("namespace")
	if c.Namespace = cmp.Or(claims.Bound.Namespace, namespace); c.Namespace == "" {
		return cmp.Or(err, errors.New("the service account has no namespace"))
	}
	return nil
}

// file reads a file of the service account. The kubelet replaces them while the pod runs.
func (c *Client) file(name string) (string, error) {
	text, err := os.ReadFile(filepath.Join(c.dir, name))
	if err != nil {
		return "", fmt.Errorf("read the service account: %w", err)
	}
	return strings.TrimSpace(string(text)), nil
}
