//go:build linux

package kubelet

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"time"

	"veche/internal/sys/sleep"
)

// renewal is how often the files of volumes are written again.
const renewal = time.Minute

// prepare fetches the pod's variables and fills its volumes.
func (p *pod) prepare() error {
	if len(p.Spec.Containers)+len(p.Spec.InitContainers) > 1 || len(p.spec.Command) == 0 {
		return errors.New("the stand-in for the kubelet needs exactly one container, and its command")
	}
	p.env = map[string]string{"PATH": "/usr/local/bin:/usr/bin:/bin:/", "HOME": "/", "HOSTNAME": p.Metadata.Name,
		"KUBERNETES_SERVICE_HOST": serviceHost, "KUBERNETES_SERVICE_PORT": "443"}
	for _, v := range p.spec.Env {
		switch from := v.ValueFrom; {
		case from.FieldRef != nil:
			p.env[v.Name] = p.field(*from.FieldRef)
		case from.SecretKeyRef != nil || from.ConfigMapKeyRef != nil:
			values, err := p.fetch(p.wanted, source{Secret: from.SecretKeyRef, ConfigMap: from.ConfigMapKeyRef})
			if err != nil {
				return err
			}
			p.env[v.Name] = values[cmp.Or(from.SecretKeyRef, from.ConfigMapKeyRef).Key]
		default:
			p.env[v.Name] = p.expand(v.Value)
		}
	}
	return p.fillVolumes(p.wanted)
}

// expand replaces each $(NAME) with the value of that variable.
func (p *pod) expand(text string) string {
	for name, value := range p.env {
		text = strings.ReplaceAll(text, "$("+name+")", value)
	}
	return text
}

// field returns a value of the downward API.
func (p *pod) field(f fieldRef) string {
	return map[string]string{"metadata.name": p.Metadata.Name, "metadata.namespace": p.Metadata.Namespace, "metadata.uid": p.Metadata.UID,
		"spec.nodeName": p.Spec.NodeName, "status.podIP": p.ip}[f.FieldPath]
}

func (p *pod) volumeDir(name string) string {
	for _, v := range p.Spec.Volumes {
		if v.Name == name && v.HostPath != nil {
			return v.HostPath.Path
		}
	}
	return filepath.Join(p.dir, "volumes", name)
}

func (p *pod) renewVolumes(ctx context.Context) {
	for sleep.For(ctx, renewal) {
		_ = p.fillVolumes(ctx) // the old files stay while the API server is down
	}
}

func (p *pod) fillVolumes(ctx context.Context) error {
	for _, v := range p.Spec.Volumes {
		var err error
		switch dir := p.volumeDir(v.Name); {
		case v.HostPath != nil:
			_, err = os.Stat(dir)
		case v.EmptyDir != nil:
			err = errors.Join(os.MkdirAll(dir, 0o755), os.Chmod(dir, 0o777))
		case v.Projected != nil:
			err = p.project(ctx, dir, v.Projected.DefaultMode, v.Projected.Sources...)
		default:
			err = p.project(ctx, dir, cmp.Or(v.Secret, v.ConfigMap, v.DownwardAPI, &reference{}).DefaultMode, v.source)
		}
		if err != nil {
			return fmt.Errorf("volume %s: %w", v.Name, err)
		}
	}
	return nil
}

// project writes the files of some sources, each in one step.
func (p *pod) project(ctx context.Context, dir string, mode os.FileMode, sources ...source) error {
	for _, s := range sources {
		files, err := p.fetch(ctx, s)
		if err != nil {
			return err
		}
		for name, text := range files {
			file := filepath.Join(dir, name)
			err = errors.Join(err, os.MkdirAll(filepath.Dir(file), 0o755), os.WriteFile(file+".new", []byte(text), mode),
				os.Chown(file+".new", 0, p.Spec.SecurityContext.FSGroup), os.Rename(file+".new", file))
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// fetch returns the files of a source by their names.
func (p *pod) fetch(ctx context.Context, s source) (map[string]string, error) {
	files := map[string]string{}
	switch {
	case s.ServiceAccountToken != nil:
		var answer struct{ Status struct{ Token string } }
		path := p.path("serviceaccounts", p.Spec.ServiceAccountName) + "/token"
		err := p.k.API.Do(ctx, http.MethodPost, path, fields{"spec": fields{
			"expirationSeconds": s.ServiceAccountToken.ExpirationSeconds,
			"boundObjectRef":    fields{"apiVersion": "v1", "kind": "Pod", "name": p.Metadata.Name, "uid": p.Metadata.UID},
		}}, &answer)
		return map[string]string{s.ServiceAccountToken.Path: answer.Status.Token}, err
	case s.DownwardAPI != nil:
		for _, item := range s.DownwardAPI.Items {
			files[item.Path] = p.field(item.FieldRef)
		}
		return files, nil
	case s.ConfigMap != nil:
		var answer struct{ Data map[string]string }
		err := p.k.API.Get(ctx, p.path("configmaps", s.ConfigMap.Name), &answer)
		return s.ConfigMap.pick(answer.Data), err
	case s.Secret != nil:
		var answer struct{ Data map[string][]byte }
		err := p.k.API.Get(ctx, p.path("secrets", cmp.Or(s.Secret.Name, s.Secret.SecretName)), &answer)
		for key, value := range answer.Data {
			files[key] = string(value)
		}
		return s.Secret.pick(files), err
	}
	return nil, errors.New("the stand-in for the kubelet lacks this kind")
}

// pick returns the values that the items name, or else all.
func (r *reference) pick(values map[string]string) map[string]string {
	if r.Items == nil {
		return values
	}
	files := map[string]string{}
	for _, item := range r.Items {
		files[item.Path] = values[item.Key]
	}
	return files
}
