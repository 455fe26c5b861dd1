package kube_test

import (
	"fmt"
	"slices"
	"testing"

	"veche/internal/dev/testbed"
	"veche/internal/dev/testenv"
	"veche/internal/rules/founding/roster"
)

// Goal: a founder sees each pod that matters, and no other. Method: one pod of each kind.
func TestPods_AreThoseThatMatter(t *testing.T) {
	inPod(t, func(s *scene) {
		add := func(name string, p testbed.Pod, then ...func(*testbed.Member)) roster.InstanceID {
			m := s.Add(name)
			id := s.k.AddPod(m, p)
			for _, f := range then {
				f(m)
			}
			return id
		}
		stranger := testbed.Pod{Unlabelled: true, Deployment: "other"}
		add("stranger", stranger)
		add("before", testbed.Pod{Unlabelled: true, Template: "old", Args: []string{"dns:name:70001"}})
		add("dns", testbed.Pod{Unlabelled: true, Template: "old", App: "renamed", Args: []string{"--peers=dns:name.:7000"}})
		add("evicted", testbed.Pod{Machine: "m"}, s.k.EndPod)
		add("leaving", testbed.Pod{Deployment: "other"}, s.k.TerminatePod)
		add("pending", testbed.Pod{Unscheduled: true})
		voters := []roster.InstanceID{
			{}, s.client.Pod, add("relabelled", stranger), add("deleted", testbed.Pod{}, s.k.DeletePod),
			add("replaced", testbed.Pod{}, func(m *testbed.Member) { s.k.AddPod(m, stranger) }),
		}
		testenv.Check(s, errorOf(s.client.Pods(s.ctx(), nil))) // a later list may be narrower
		pods, err := s.client.Pods(s.ctx(), slices.Concat(voters, voters))
		testenv.Check(s, err)
		got := "\n"
		for _, p := range pods {
			got += fmt.Sprintln(p.Name, p.Addr, p.Machine, p.Template, p.Marked, p.Ended, p.Leaving)
		}
		const want = `
before 127.77.0.4:7000 machine-before shop-old/old false false false
dns 127.77.0.5:7000 machine-dns shop-old/old true false false
a 127.77.0.2:7000 machine-a shop-common/common true false false
evicted 127.77.0.6:7000 m shop-common/common true true false
leaving 127.77.0.7:7000 machine-leaving other-common/common true false true
pending   shop-common/common true false false
relabelled 127.77.0.9:7000 machine-relabelled other-common/common true false false
`
		if got != want {
			s.Errorf("the pods are%swant%s", got, want)
		}
	})
}

// Goal: no strange answer passes for the death of a pod. Method: a proxy answers one of the requests.
func TestPods_FailOnAnyDoubt(t *testing.T) {
	inPod(t, func(s *scene) {
		for _, c := range []struct {
			request    string
			code       int
			body, want string
		}{
			{"lease%21%3D", 500, ``, "500"},
			{"lease%3D", 410, `{"kind": "Status", "reason": "Expired"}`, "410"},
			{"pods?", 200, `{}`, "no list of pods"},
			{"pods?", 200, `{"kind": "PodList", "items": [{}]}`, "no list of pods"},
			{"pods?", 200, `{"kind": "PodList", "items": [`, "JSON"},
			{"pods?", 200, `{"kind": "PodList", "metadata": {"continue": "more"}}`, "pages"},
			{"pods/b", 200, `{"kind": "Pod"}`, "asked for the pod b, and has sent something else"},
			{"pods/b", 404, `page not found`, "404"},
			{"pods/b", 404, `{"kind": "Status", "reason": "NotFound", "details": {}}`, "404"},
		} {
			s.answer(c.request, c.code, c.body)
			s.mustFail(errorOf(s.client.Pods(s.ctx(), []roster.InstanceID{{Name: "b", UID: "u"}})), c.want)
		}
	})
}
