package kube

import (
	"cmp"
	"net"
	"slices"
	"strconv"
	"strings"

	"veche/internal/rules/founding/roster"
)

// A pod has the fields of that object which matter here.
type pod struct {
	Kind     string // empty in a list
	Metadata struct {
		roster.InstanceID
		Labels            map[string]string
		OwnerReferences   []owner
		DeletionTimestamp string
	}
	Spec struct {
		NodeName                   string
		Containers, InitContainers []container
	}
	Status struct {
		Phase, PodIP string
		PodIPs       []struct{ IP string }

		ContainerStatuses, InitContainerStatuses []struct{ RestartCount int }
	}
}

type owner struct {
	Kind, Name, UID string
	Controller      bool
}

type container struct {
	Command, Args []string
	Env           []struct{ Value string }
	Ports         []struct{ ContainerPort int }
}

// controller returns the object that has made the pod, or zero.
func (p *pod) controller() owner {
	for _, o := range p.Metadata.OwnerReferences {
		if o.Controller {
			return o
		}
	}
	return owner{}
}

// hash returns the controller's name for the pod's template, if it has one. The second label is that of Argo Rollouts.
func (p *pod) hash() string {
	l := p.Metadata.Labels
	return cmp.Or(l["pod-template-hash"], l["rollouts-pod-template-hash"], l["controller-revision-hash"])
}

// workload returns a name that stays the same across deploys, or "" for a pod without a controller.
// A Deployment names each ReplicaSet after itself and the hash, so no right to read those is needed.
func (p *pod) workload() string {
	o := p.controller()
	if o.Name == "" {
		return ""
	}
	return o.Kind + "/" + strings.TrimSuffix(o.Name, "-"+p.hash())
}

// application returns a further term for a selector, which spares the server a list of the whole namespace.
func (p *pod) application() string {
	for _, key := range []string{"app.kubernetes.io/name", "app"} {
		if value := p.Metadata.Labels[key]; value != "" {
			return "," + key + "=" + value
		}
	}
	return ""
}

func (c *Client) describe(p *pod) roster.Pod {
	d := roster.Pod{
		InstanceID: p.Metadata.InstanceID, Machine: p.Spec.NodeName, Leaving: p.Metadata.DeletionTimestamp != "",
		Ended:  p.Status.Phase == "Succeeded" || p.Status.Phase == "Failed",
		Marked: p.Metadata.Labels[label] != "",
	}
	if uid, hash := p.controller().UID, p.hash(); uid != "" && hash != "" {
		d.Template = uid + "/" + hash // without a hash, the template may have changed in place
	}
	for _, in := range slices.Concat(p.Spec.Containers, p.Spec.InitContainers) {
		d.Marked = d.Marked || c.names(in, "dns:") // a candidate with a roster takes no part without the label
		d.Hinted = d.Hinted || c.names(in, "kubernetes:") || slices.Contains(in.Ports, struct{ ContainerPort int }{int(c.port)})
	}
	containers := slices.Concat(p.Status.ContainerStatuses, p.Status.InitContainerStatuses)
	for _, s := range containers {
		d.Restarted = d.Restarted || s.RestartCount > 0
	}
	d.Hinted, d.Reborn = d.Hinted && !d.Marked, d.Restarted && len(containers) > 1
	ip := p.Status.PodIP
	for _, a := range p.Status.PodIPs {
		if strings.Contains(a.IP, ":") == strings.HasPrefix(c.Server, "[") {
			ip = a.IP // of two, a candidate advertises the one that reaches the server
		}
	}
	if ip != "" {
		d.Addr = net.JoinHostPort(ip, strconv.Itoa(int(c.port)))
	}
	return d
}

// names reports whether a container has a value of --peers of some kind, with the peer port.
func (c *Client) names(in container, kind string) bool {
	words := slices.Concat(in.Command, in.Args)
	for _, variable := range in.Env {
		words = append(words, variable.Value)
	}
	return slices.ContainsFunc(words, func(word string) bool { return c.peers.MatchString(word) && strings.Contains(word, kind) })
}
