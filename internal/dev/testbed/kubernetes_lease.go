package testbed

import (
	"encoding/json"
	"net/http"
	"slices"

	"veche/internal/rules/founding/roster"
)

const rosterAnnotation = "veche/roster"

// A LeaseCopy is the Lease at one moment.
type LeaseCopy struct {
	Annotation string // the roster as JSON; empty if there is none
	Holder     string // its holderIdentity

	seconds      int    // its leaseDurationSeconds, if another program holds it
	uid, version string // empty while the Lease is deleted
	manager      string // what has changed the annotation last
}

// Witness returns the flag by which candidates hold the Lease.
func (k *Kubernetes) Witness() string { return "--witness=kubernetes:" + LeaseName }

// Copy returns the present Lease.
func (k *Kubernetes) Copy() LeaseCopy {
	k.mu.Lock()
	defer k.mu.Unlock()
	return k.lease
}

// Roster returns the roster in the Lease, even if it is a restored one.
func (k *Kubernetes) Roster() (r roster.Roster) {
	_ = json.Unmarshal([]byte(k.Copy().Annotation), &r) // it stays blank if there is none
	return r
}

// Reset removes the roster from the Lease, as kubectl replace with the manifest does.
func (k *Kubernetes) Reset() {
	k.change("resets the Lease", func() { k.annotate("", ""); k.lease.Holder = "" })
}

// Renew has the leader election of another program take or renew the Lease.
func (k *Kubernetes) Renew(holder string, seconds int) {
	k.change("has the holder "+holder, func() {
		k.lease.Holder, k.lease.seconds, k.lease.version = holder, seconds, k.next()
	})
}

// DeleteLease deletes the Lease.
func (k *Kubernetes) DeleteLease() { k.change("deletes the Lease", func() { k.lease = LeaseCopy{} }) }

// Recreate deletes the Lease if there is one, and creates a blank one.
func (k *Kubernetes) Recreate() {
	k.change("creates the Lease", func() { k.lease = LeaseCopy{uid: "lease-" + k.next(), version: k.next()} })
}

// Restore puts an old roster into the Lease, as kubectl replace with a copy does. After Recreate, it is a restored backup.
func (k *Kubernetes) Restore(old LeaseCopy) {
	k.change("restores "+old.Annotation, func() { k.annotate(old.Annotation, "kubectl-replace") })
}

// Rewind is Restore without a trace in the object, as when etcd is restored from a snapshot.
func (k *Kubernetes) Rewind(old LeaseCopy) {
	k.change("goes back to "+old.Annotation, func() { k.lease, k.lease.version = old, k.next() })
}

func (k *Kubernetes) annotate(text, manager string) {
	if l := &k.lease; l.uid != "" && l.Annotation != text {
		l.Annotation, l.manager, l.version = text, manager, k.next()
	}
}

func (k *Kubernetes) getLease(q *apiRequest) (int, object) {
	l := k.lease
	if l.uid == "" || q.PathValue("name") != LeaseName {
		return notFound("leases", q.PathValue("name"))
	}
	meta := object{"name": LeaseName, "uid": l.uid, "resourceVersion": l.version}
	if l.Annotation != "" {
		meta["annotations"] = object{rosterAnnotation: l.Annotation}
		fields := object{"f:metadata": object{"f:annotations": object{"f:" + rosterAnnotation: object{}}}}
		meta["managedFields"] = []object{{"manager": l.manager, "fieldsV1": fields}}
	}
	spec := object{"holderIdentity": l.Holder, "leaseDurationSeconds": l.seconds}
	return http.StatusOK, object{"kind": "Lease", "metadata": meta, "spec": spec}
}

// createLease serves a PUT without a version. The right to "create" "leases" can be forbidden.
func (k *Kubernetes) createLease(q *apiRequest) (int, object) {
	switch {
	case k.lease.uid != "":
		return refuse(http.StatusUnprocessableEntity, "Invalid", "metadata.resourceVersion must be specified")
	case slices.Contains(q.forbidden, "create leases"):
		return refuse(http.StatusForbidden, "Forbidden", `the user cannot create resource "leases"`)
	}
	k.lease = LeaseCopy{uid: "lease-" + k.next(), version: k.next()}
	k.c.history.Add("API", q.from.id.Name+" creates the Lease")
	_, lease := k.getLease(q)
	return http.StatusCreated, lease
}

func (k *Kubernetes) updateLease(q *apiRequest) (int, object) {
	var sent struct {
		Metadata struct {
			UID, ResourceVersion string
			Annotations          map[string]string
		}
		Spec struct{ HolderIdentity string }
	}
	meta := &sent.Metadata
	switch err := json.Unmarshal(q.body, &sent); {
	case err == nil && meta.UID == "" && meta.ResourceVersion == "":
		return k.createLease(q)
	case err != nil || meta.UID == "":
		return refuse(http.StatusBadRequest, "BadRequest", "this is no Lease with a UID")
	case meta.UID != k.lease.uid || meta.ResourceVersion != k.lease.version:
		return refuse(http.StatusConflict, "Conflict", "the object has been modified")
	}
	k.annotate(meta.Annotations[rosterAnnotation], q.URL.Query().Get("fieldManager"))
	k.lease.Holder, k.lease.seconds = sent.Spec.HolderIdentity, 0
	k.c.history.Add("API", q.from.id.Name+" writes "+k.lease.Annotation)
	return k.getLease(q)
}
