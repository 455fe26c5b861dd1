package kube

import (
	"context"
	"errors"
	"fmt"
	"net/url"
	"slices"
	"strconv"

	"veche/internal/rules/founding/roster"
)

// label marks the pods that have a steward. Its value is the name of their Lease.
const label = "veche/lease"

// Self returns the client's own pod, which must have the label.
func (c *Client) Self(ctx context.Context) (roster.Pod, error) {
	own, err := c.get(ctx, c.Pod)
	switch {
	case err != nil:
		return roster.Pod{}, err
	case own == nil:
		return roster.Pod{}, fmt.Errorf("the pod %s, in which this candidate runs, has been deleted", c.Pod.Name)
	case own.Metadata.Labels[label] != c.lease:
		return roster.Pod{}, c.lackOfLabel(own)
	}
	c.own.Store(own)
	return c.describe(own), nil
}

// Pods returns the pods of the own workload, those with the label, and those of some voters as far as they exist.
// Self must have succeeded before.
func (c *Client) Pods(ctx context.Context, voters []roster.InstanceID) ([]roster.Pod, error) {
	own := c.own.Load()
	if own == nil {
		return nil, errors.New("the own pod is not known yet")
	}
	var pods []roster.Pod
	places := map[roster.InstanceID]int{}
	add := func(p *pod) {
		d := c.describe(p)
		d.Marked = d.Marked || slices.Contains(voters, d.InstanceID)
		if k, listed := places[d.InstanceID]; listed {
			pods[k] = d
		} else {
			places[d.InstanceID], pods = len(pods), append(pods, d)
		}
	}
	// In this order, a pod that gets the label meanwhile is in at least one list.
	if err := c.listUnlabelled(ctx, own, add); err != nil {
		return nil, err
	}
	if err := c.list(ctx, label+"="+c.lease, add); err != nil {
		return nil, err
	}
	for k, id := range voters {
		if _, listed := places[id]; listed || id.UID == "" || slices.Contains(voters[:k], id) {
			continue
		}
		p, err := c.get(ctx, id) // it may only have lost its labels
		if err != nil {
			return nil, err
		}
		if p != nil {
			add(p)
		}
	}
	return pods, nil
}

// listUnlabelled visits the pods of the own workload that lack the label. A deploy may change other
// labels too, so it lists the whole namespace until it has found no such pod outside the own application.
func (c *Client) listUnlabelled(ctx context.Context, own *pod, visit func(*pod)) error {
	if own.workload() == "" {
		return nil
	}
	selector, alike := label+"!="+c.lease, true
	if c.alike.Load() {
		selector += own.application()
	}
	err := c.list(ctx, selector, func(p *pod) {
		if p.workload() == own.workload() {
			alike = alike && p.application() == own.application()
			visit(p)
		}
	})
	if err == nil {
		c.alike.Store(alike)
	}
	return err
}

// get returns a pod, or nil if Kubernetes surely does not have it.
func (c *Client) get(ctx context.Context, id roster.InstanceID) (*pod, error) {
	var p pod
	switch err := c.call(ctx, request{verb: "get", object: "the pod " + id.Name, path: c.podsPath() + "/" + url.PathEscape(id.Name)}, &p); {
	case isAbsent(err, "pods", id.Name):
		return nil, nil
	case err != nil:
		return nil, err
	case p.Kind != "Pod" || p.Metadata.Name != id.Name || p.Metadata.UID == "":
		return nil, fmt.Errorf("the API server %s was asked for the pod %s, and has sent something else; "+
			"check that address and any proxy", c.Server, id.Name)
	case p.Metadata.UID != id.UID:
		return nil, nil
	}
	return &p, nil
}

// list visits the pods with some labels. It names no version, so all pages show the moment of the first request.
func (c *Client) list(ctx context.Context, selector string, visit func(*pod)) error {
	query := url.Values{"labelSelector": {selector}, "limit": {strconv.Itoa(pagePods)}}
	for range pagesMax {
		var page struct {
			Kind     string
			Metadata struct{ Continue string }
			Items    []pod
		}
		if err := c.call(ctx, request{verb: "list", object: "pods", path: c.podsPath() + "?" + query.Encode()}, &page); err != nil {
			return err
		}
		if page.Kind != "PodList" || slices.ContainsFunc(page.Items, func(p pod) bool { return p.Metadata.UID == "" }) {
			return fmt.Errorf("the answer of the API server %s is no list of pods", c.Server)
		}
		for k := range page.Items {
			visit(&page.Items[k])
		}
		if page.Metadata.Continue == "" {
			return nil
		}
		query.Set("continue", page.Metadata.Continue)
	}
	return fmt.Errorf("the list of the pods with %s has more than %d pages", selector, pagesMax)
}

func (c *Client) podsPath() string { return "/api/v1/namespaces/" + c.Namespace + "/pods" }
