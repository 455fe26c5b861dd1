package kube

import (
	"fmt"
	"strings"
)

// A Lack is the error for a missing token, right, Lease or label.
//
// Its YAML is one line without double quotes, so that it can be copied from a log. It never begins with a brace,
// which kubectl may take for JSON. Hence a whole object begins with an anchor.
type Lack struct{ What, YAML string }

func (l *Lack) Error() string { return l.What + ": " + l.YAML }

const (
	byApplying = "; pipe this YAML into kubectl apply -f -"
	byPatching = "; add this to the workload, as with kubectl patch -p"
)

func lackOfToken(what string) *Lack {
	return &Lack{what + byPatching, "spec: {template: {spec: {automountServiceAccountToken: true}}}"}
}

func (c *Client) lackOfLabel(own *pod) *Lack {
	what := fmt.Sprintf("the pod %s lacks the label %s=%s", own.Metadata.Name, label, c.lease)
	patch := c.fill("metadata: {labels: {LABEL: 'LEASE'}}")
	if own.workload() == "" {
		return &Lack{what + "; add this to the pod, as with kubectl patch -p", patch}
	}
	return &Lack{what + byPatching, "spec: {template: {" + patch + "}}"}
}

// lackOfRight grants all rights at once, so that the operator does not meet one lack after another.
func (c *Client) lackOfRight(q request) *Lack {
	const head = "apiVersion: rbac.authorization.k8s.io/v1, metadata: {name: 'veche:LEASE:ACCOUNT', namespace: 'NAMESPACE'}"
	return &Lack{
		fmt.Sprintf("the service account %s may not %s %s", c.account, q.verb, q.object) + byApplying,
		c.fill("&veche {apiVersion: v1, kind: List, items: [{kind: Role, " + head + ", rules: [" +
			"{apiGroups: [coordination.k8s.io], resources: [leases], resourceNames: ['LEASE'], verbs: [get, create, update]}, " +
			"{apiGroups: [''], resources: [pods], verbs: [get, list]}]}, {kind: RoleBinding, " + head + ", " +
			"roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: 'veche:LEASE:ACCOUNT'}, " +
			"subjects: [{kind: ServiceAccount, name: 'ACCOUNT', namespace: 'NAMESPACE'}]}]}"),
	}
}

func (c *Client) fill(text string) string {
	return strings.NewReplacer("LABEL", label, "LEASE", c.lease, "NAMESPACE", c.Namespace, "ACCOUNT", c.account).Replace(text)
}
