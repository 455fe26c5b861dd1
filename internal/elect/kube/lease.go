package kube

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"time"

	"veche/internal/rules/founding/roster"
)

const (
	annotation   = "veche/roster"
	fieldManager = "veche"
	format       = 1
)

// ErrConflict says that a write was not applied and never will be. After any other error it may be applied, even later.
var ErrConflict = errors.New("the Lease has changed since it was read")

// A Lease is one version of the object.
type Lease struct {
	// Roster is blank unless a candidate has written it into this very object, and nothing else has changed it since.
	Roster roster.Roster
	// Revision is that of the roster in the object, even if that counts as blank. It is 0 if there is no credible one.
	Revision int64
	// Rival is the holder that the object names, unless it was written with the roster.
	Rival string
	// RivalFor is the duration that a Rival has written into the object, and otherwise 0.
	RivalFor roster.Millis
	// Taken says that the Rival surely is another leader election, and no remnant of a roster.
	Taken bool

	meta   leaseMeta
	spec   spec
	object map[string]json.RawMessage // with the fields that this package does not know
}

type leaseMeta struct {
	UID, ResourceVersion string
	Annotations          map[string]string
	ManagedFields        []struct {
		Manager  string
		FieldsV1 struct {
			Metadata struct {
				Annotations map[string]struct{} `json:"f:annotations"`
			} `json:"f:metadata"`
			Spec map[string]struct{} `json:"f:spec"`
		}
	}
}

// A record is the value of the annotation.
type record struct {
	Format int    `json:"format"`
	Lease  string `json:"lease"` // the object's UID, which differs in a restored backup
	After  string `json:"after"` // the version that was replaced, so that no write equals a restored copy
	roster.Roster
	// Renewed is the renewTime that was written with it. Release 958ec32f leaves it out.
	Renewed string `json:"renewed,omitempty"`
}

// Version returns a text that no other version of the Lease has, even of one that was deleted.
func (l *Lease) Version() string { return l.meta.UID + "/" + l.meta.ResourceVersion }

// errAbsent says that the Lease does not exist.
var errAbsent = errors.New("the Lease does not exist")

// Read returns the latest version of the Lease, and creates one that is missing.
func (c *Client) Read(ctx context.Context) (*Lease, error) {
	l, err := c.callLease(ctx, request{verb: "get"})
	if errors.Is(err, errAbsent) {
		return c.create(ctx)
	}
	return l, err
}

// create creates a blank Lease, or reads the one that another candidate has just created.
// It uses PUT, since a Role cannot limit a POST to one name. The server refuses that for a Lease that exists.
func (c *Client) create(ctx context.Context) (*Lease, error) {
	body, err := json.Marshal(map[string]any{
		"apiVersion": "coordination.k8s.io/v1", "kind": "Lease",
		"metadata": map[string]any{"name": c.lease, "labels": map[string]string{label: c.lease}},
	})
	if err != nil {
		return nil, err
	}
	l, err := c.callLease(ctx, request{verb: "create", path: "?fieldManager=" + fieldManager, body: body})
	no, refused := errors.AsType[*refusal](err)
	if refused && (no.code == http.StatusUnprocessableEntity || no.code == http.StatusConflict) {
		if l, absent := c.callLease(ctx, request{verb: "get"}); !errors.Is(absent, errAbsent) {
			return l, absent
		}
	}
	return l, err
}

// Write replaces the roster, if the Lease is still the version that was read.
// If that succeeds, read becomes the version that was written.
func (c *Client) Write(ctx context.Context, read *Lease, r roster.Roster) error {
	if !r.Valid() {
		return fmt.Errorf("the list of voters %+v is not valid", r)
	}
	next := read.nextSpec(&r, time.Now())
	text, err := json.Marshal(record{format, read.meta.UID, read.meta.ResourceVersion, r, next.RenewTime})
	if err != nil {
		return err
	}
	body, err := read.with(string(text), next)
	if err != nil {
		return err
	}
	written, err := c.callLease(ctx, request{verb: "update", path: "?fieldManager=" + fieldManager, body: body})
	switch no, refused := errors.AsType[*refusal](err); {
	case refused && no.code == http.StatusConflict && no.Reason == "Conflict":
		return ErrConflict
	case err != nil:
		return err
	case written.meta.Annotations[annotation] != string(text) || written.Roster.Blank():
		return fmt.Errorf("the Lease %s has not kept the annotation %s; exempt it from the webhook or policy that changes annotations", c.lease, annotation)
	}
	*read = *written
	return nil
}

// callLease makes a request whose path is relative to the Lease.
func (c *Client) callLease(ctx context.Context, q request) (*Lease, error) {
	q.object, q.path = "the Lease "+c.lease, "/apis/coordination.k8s.io/v1/namespaces/"+c.Namespace+"/leases/"+c.lease+q.path
	l := &Lease{}
	answer := struct {
		Kind     string
		Metadata *leaseMeta
		Spec     *spec
	}{Metadata: &l.meta, Spec: &l.spec}
	switch err := c.call(ctx, q, &answer, &l.object); {
	case isAbsent(err, "leases", c.lease):
		return nil, errAbsent
	case err != nil:
		return nil, err
	case answer.Kind != "Lease" || l.meta.UID == "" || l.meta.ResourceVersion == "":
		return nil, fmt.Errorf("the answer of the API server %s is no Lease", c.Server)
	}
	var r record
	err := json.Unmarshal([]byte(l.meta.Annotations[annotation]), &r)
	if err == nil && r.Format == format && r.Lease == l.meta.UID && r.Valid() && !l.meta.isOverwritten() {
		l.Roster, l.Revision = r.Roster, r.Revision
	} else {
		l.Revision = r.StrayRevision()
	}
	l.findRival(&r)
	return l, nil
}

// with returns the object with another annotation. It keeps the version, which the server compares, and the UID,
// without which the write would create a deleted Lease again.
func (l *Lease) with(text string, next spec) ([]byte, error) {
	var meta map[string]json.RawMessage
	err := json.Unmarshal(l.object["metadata"], &meta)
	if err != nil {
		return nil, err
	}
	object, annotations := maps.Clone(l.object), map[string]string{}
	maps.Copy(annotations, l.meta.Annotations)
	annotations[annotation] = text
	if meta["annotations"], err = json.Marshal(annotations); err != nil {
		return nil, err
	}
	if object["metadata"], err = json.Marshal(meta); err != nil {
		return nil, err
	}
	if object["spec"], err = json.Marshal(next); err != nil {
		return nil, err
	}
	return json.Marshal(object)
}

// isOverwritten reports whether another program has changed the annotation last, perhaps to an old copy.
// A change takes a field from all its managers, whereas a server-side apply of the same value only adds one.
func (m *leaseMeta) isOverwritten() bool {
	var managers []string
	for _, f := range m.ManagedFields {
		if _, has := f.FieldsV1.Metadata.Annotations["f:"+annotation]; has {
			managers = append(managers, f.Manager)
		}
	}
	return areOthers(managers)
}

// areOthers reports whether the managers of a field are known, and no candidate is among them.
func areOthers(managers []string) bool {
	const unknown = "before-first-apply" // gets all fields of an object that had no managers
	return managers != nil && !slices.Contains(managers, fieldManager) && !slices.Contains(managers, unknown)
}
