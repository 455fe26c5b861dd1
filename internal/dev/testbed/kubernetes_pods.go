package testbed

import (
	"cmp"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"net/http"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"veche/internal/daemon/platform"
	"veche/internal/dev/testenv"
	"veche/internal/rules/founding/roster"
)

// A Pod is how Kubernetes shows a member. The zero value has the label, a machine of its own and the common template.
type Pod struct {
	Machine, Template string
	IP                netip.Addr // if its real process runs in a network namespace
	Deployment, App   string     // if not the common ones; App is a label
	Unlabelled        bool       // it lacks the label of the Lease
	Args              []string   // of its container; a flag with the peer port shows a steward without the label
	Unscheduled       bool       // it has neither a machine nor an address
	Unaddressed       bool       // the kubelet has not reported its address yet
}

type pod struct {
	Pod
	id             roster.InstanceID
	ip             netip.Addr
	dir, token     string
	ended, leaving bool
}

// AddPod creates a pod with the member's name and address, and gives its account to the later processes there.
// It replaces an earlier pod of that name, but leaves the member's files.
func (k *Kubernetes) AddPod(m *Member, spec Pod) roster.InstanceID {
	p := &pod{Pod: spec, ip: m.IP, dir: k.c.TempDir()}
	if !k.c.isVirtual() {
		k.placeOnLoopback(m, p)
	}
	k.change(fmt.Sprintf("adds the pod %s: %+v", m, spec), func() {
		p.id = roster.InstanceID{Name: m.Name, UID: "pod-" + k.next()}
		k.pods = append(slices.DeleteFunc(k.pods, func(old *pod) bool { return old.id.Name == m.Name }), p)
		k.mount(p)
	})
	if k.c.isVirtual() {
		k.c.accounts[m.IP] = platform.Account{Host: k.addr.Addr().String(), Port: fmt.Sprint(apiPort), Dir: p.dir}
	}
	return p.id
}

// placeOnLoopback assigns a loopback address to the pod of a real process, since all pods use the same peer port.
// It also sets the member's Env and Flags.
func (k *Kubernetes) placeOnLoopback(m *Member, p *pod) {
	m.IP = netip.AddrFrom4([4]byte{127, 0, 1, byte(1 + slices.Index(k.c.Members, m))})
	m.ports.peer = k.c.Members[0].ports.peer
	m.ports.front, p.ip = m.ports.peer, cmp.Or(p.IP, m.IP)
	m.Env = append(slices.Clip(m.Env), "KUBERNETES_SERVICE_HOST="+k.addr.Addr().String(),
		fmt.Sprint("KUBERNETES_SERVICE_PORT=", k.addr.Port()))
	m.Flags = append(slices.Clip(m.Flags), "--service-account="+p.dir, "--listen-peer="+m.PeerAddr())
}

// ChangePod changes how an existing pod is shown.
func (k *Kubernetes) ChangePod(m *Member, spec Pod) {
	k.changePod(fmt.Sprintf("sets %+v for", spec), m, func(p *pod) { p.Pod = spec })
}

// Readdress gives a pod whose process has ended a new address, as a reboot of its machine does.
func (k *Kubernetes) Readdress(m *Member) {
	account := k.c.accounts[m.IP]
	m.IP = k.c.newIP()
	k.c.accounts[m.IP] = account
	k.changePod("gives a new address to", m, func(p *pod) { p.ip = m.IP })
}

// TerminatePod marks a pod as being deleted.
func (k *Kubernetes) TerminatePod(m *Member) {
	k.changePod("terminates", m, func(p *pod) { p.leaving = true })
}

// EndPod reports that a pod has failed, as after an eviction. Its object remains.
func (k *Kubernetes) EndPod(m *Member) { k.changePod("ends", m, func(p *pod) { p.ended = true }) }

// DeletePod removes the object of a pod, whose token is refused from then on.
func (k *Kubernetes) DeletePod(m *Member) {
	k.changePod("deletes", m, func(p *pod) { k.pods = slices.DeleteFunc(k.pods, func(other *pod) bool { return other == p }) })
}

// Platform returns the network and the account for a part of the test that runs in the member's pod.
func (k *Kubernetes) Platform(m *Member) *platform.Platform {
	return &platform.Platform{Network: m.Sockets(), Account: new(k.c.accounts[m.IP])}
}

func (k *Kubernetes) changePod(action string, m *Member, f func(*pod)) {
	k.change(action+" the pod "+m.Name, func() {
		p := k.podNamed(m.Name)
		if p == nil {
			k.c.Fatalf("%s has no pod", m)
		}
		f(p)
	})
}

func (k *Kubernetes) podNamed(name string) *pod {
	if at := slices.IndexFunc(k.pods, func(p *pod) bool { return p.id.Name == name }); at >= 0 {
		return k.pods[at]
	}
	return nil
}

// mount writes the files of a pod's account, with a new token.
func (k *Kubernetes) mount(p *pod) {
	claims, err := json.Marshal(object{"kubernetes.io": object{"namespace": Namespace, "pod": p.id, "serviceaccount": object{"name": "default"}}})
	testenv.Check(k.c, err)
	authority, err := os.ReadFile(k.authority.File)
	testenv.Check(k.c, err)
	p.token = "e30." + base64.RawURLEncoding.EncodeToString(claims) + "." + k.next()
	for name, text := range map[string]string{"token": p.token, "ca.crt": string(authority), "namespace": Namespace} {
		testenv.Check(k.c, os.WriteFile(filepath.Join(p.dir, "new"), []byte(text), 0o600))
		testenv.Check(k.c, os.Rename(filepath.Join(p.dir, "new"), filepath.Join(p.dir, name)))
	}
}

func (k *Kubernetes) getPod(q *apiRequest) (int, object) {
	if p := k.podNamed(q.PathValue("name")); p != nil {
		return http.StatusOK, p.object()
	}
	return notFound("pods", q.PathValue("name"))
}

func (k *Kubernetes) listPods(q *apiRequest) (int, object) {
	items := []object{}
	for _, p := range k.pods {
		if p.matches(q.URL.Query().Get("labelSelector")) {
			items = append(items, p.object())
		}
	}
	return http.StatusOK, object{"kind": "PodList", "items": items}
}

func (p *pod) matches(selector string) bool {
	return !slices.ContainsFunc(strings.Split(selector, ","), func(term string) bool {
		key, value, _ := strings.Cut(term, "=")
		key, negated := strings.CutSuffix(key, "!")
		return (p.labels()[key] == value) == negated
	})
}

func (p *pod) labels() map[string]string {
	labels := map[string]string{"app": cmp.Or(p.App, "shop"), "pod-template-hash": cmp.Or(p.Template, "common")}
	if !p.Unlabelled {
		labels["veche/lease"] = LeaseName
	}
	return labels
}

func (p *pod) object() object {
	set := cmp.Or(p.Deployment, "shop") + "-" + p.labels()["pod-template-hash"]
	owner := object{"kind": "ReplicaSet", "name": set, "uid": set, "controller": true}
	meta := object{"name": p.id.Name, "uid": p.id.UID, "labels": p.labels(), "ownerReferences": []object{owner}}
	spec, status := object{"containers": []object{{"args": p.Args}}}, object{"phase": "Pending"}
	if !p.Unscheduled {
		spec["nodeName"] = cmp.Or(p.Machine, "machine-"+p.id.Name)
	}
	if !p.Unscheduled && !p.Unaddressed {
		status = object{"phase": "Running", "podIP": p.ip}
	}
	if p.ended {
		status["phase"] = "Failed"
	}
	if p.leaving {
		meta["deletionTimestamp"] = "2030-01-01T00:00:00Z"
	}
	return object{"kind": "Pod", "metadata": meta, "spec": spec, "status": status}
}
