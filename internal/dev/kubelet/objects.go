//go:build linux

package kubelet

import (
	"os"
	"time"
)

// A Pod is the part of a pod's object that the stand-in and its tests read.
type Pod struct {
	Metadata struct {
		Name, Namespace, UID       string
		DeletionGracePeriodSeconds *int64 // nil unless it is being deleted
	}
	Spec struct {
		NodeName, ServiceAccountName, RestartPolicy string
		TerminationGracePeriodSeconds               int64
		SecurityContext                             securityContext
		Containers, InitContainers                  []containerSpec
		Volumes                                     []volume
	}
	Status struct {
		Phase             string
		ContainerStatuses []struct {
			State struct{ Waiting struct{ Reason string } }
		}
	}
}

// Ended reports whether the pod's containers have stopped for good.
func (p *Pod) Ended() bool { return p.Status.Phase == "Succeeded" || p.Status.Phase == "Failed" }

// path returns that of an object in the pod's namespace.
func (p *Pod) path(kind, name string) string {
	return "/api/v1/namespaces/" + p.Metadata.Namespace + "/" + kind + "/" + name
}

type securityContext struct {
	RunAsUser, RunAsGroup, FSGroup int
	ReadOnlyRootFilesystem         bool
}

type containerSpec struct {
	Name, Image, WorkingDir string
	Command, Args           []string
	Env                     []struct {
		Name, Value string
		ValueFrom   struct {
			FieldRef                      *fieldRef
			SecretKeyRef, ConfigMapKeyRef *reference
		}
	}
	Ports []struct {
		Name          string
		ContainerPort int
	}
	VolumeMounts []struct {
		Name, MountPath string
		ReadOnly        bool
	}
	SecurityContext               securityContext
	ReadinessProbe, LivenessProbe *probe
	Lifecycle                     struct{ PreStop *action }
}

type probe struct {
	action
	InitialDelaySeconds, PeriodSeconds, TimeoutSeconds, FailureThreshold int64
}

// An action is what a probe or a hook does. One field is set.
type action struct {
	HTTPGet, TCPSocket *struct {
		Path string
		Port any // a name or a number
	}
	Exec  *struct{ Command []string }
	Sleep *struct{ Seconds int64 }
}

type volume struct {
	source
	Name      string
	EmptyDir  *struct{}
	HostPath  *struct{ Path string }
	Projected *struct {
		Sources     []source
		DefaultMode os.FileMode
	}
}

// A source gives files to a volume. One field is set.
type source struct {
	Secret, ConfigMap, DownwardAPI *reference
	ServiceAccountToken            *struct {
		Path              string
		ExpirationSeconds int64
	}
}

// A reference selects values of another object.
type reference struct {
	Name, SecretName, Key string
	DefaultMode           os.FileMode
	Items                 []struct {
		Key, Path string
		FieldRef  fieldRef
	}
}

type fieldRef struct{ FieldPath string }

func seconds(n int64) time.Duration { return time.Duration(n) * time.Second }
