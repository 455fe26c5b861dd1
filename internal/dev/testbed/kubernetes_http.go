package testbed

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"
	"time"
)

// An object is one of JSON.
type object = map[string]any

// An apiRequest is a request, and what the server has decided on its arrival.
type apiRequest struct {
	*http.Request
	apiFaults
	lag  lag
	kind string
	body []byte
	from *pod  // nil if the token is not valid
	hold *Hold // may be nil
}

// An apiRoute returns the status and the body of an answer. It is called with the server's lock held.
type apiRoute func(*apiRequest) (int, object)

func (k *Kubernetes) routes() http.Handler {
	const lease, pods = "/apis/coordination.k8s.io/v1/namespaces/" + Namespace + "/leases/{name}", "/api/v1/namespaces/" + Namespace + "/pods"
	mux := http.NewServeMux()
	mux.Handle("GET "+lease, k.handler("get leases", k.getLease))
	mux.Handle("PUT "+lease, k.handler("update leases", k.updateLease))
	mux.Handle("GET "+pods, k.handler("list pods", k.listPods))
	mux.Handle("GET "+pods+"/{name}", k.handler("get pods", k.getPod))
	return mux
}

// handler adds the faults to a route.
func (k *Kubernetes) handler(kind string, route apiRoute) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		q, writes := k.admit(r, kind), r.Method == http.MethodPut
		if q.intercept != nil && q.intercept(w, r) {
			return
		}
		q.body, _ = io.ReadAll(r.Body) // a part of a body is refused as JSON
		late := q.lag != lag{} || q.delay > 0 || writes && (q.writeDelay > 0 || q.losesAnswers)
		if late {
			context.AfterFunc(r.Context(), k.noteLate)
		}
		if writes {
			q.hold.wait()
			k.sleep(q.writeDelay)
		}
		k.sleep(q.lag.request)
		code, answer := k.answer(q, route)
		if late {
			k.noteLate()
		}
		q.hold.wait()
		if k.sleep(q.delay + q.lag.answer); writes && q.losesAnswers {
			<-r.Context().Done()
			panic(http.ErrAbortHandler)
		}
		w.Header().Set("Content-Type", "application/json")
		w.WriteHeader(code)
		_ = json.NewEncoder(w).Encode(answer) // the client may have given up
	}
}

func (k *Kubernetes) admit(r *http.Request, kind string) *apiRequest {
	k.mu.Lock()
	defer k.mu.Unlock()
	k.requests[""]++
	k.requests[kind]++
	q := &apiRequest{Request: r, apiFaults: k.faults, kind: kind}
	at := slices.IndexFunc(k.pods, func(p *pod) bool { return r.Header.Get("Authorization") == "Bearer "+p.token })
	if at < 0 {
		return q
	}
	q.from = k.pods[at]
	q.lag = k.lags[lagKey{q.from.ip, r.Method == http.MethodPut}]
	if at := slices.IndexFunc(k.holds, func(h *Hold) bool { return h.from == q.from.ip && h.kind == kind }); at >= 0 {
		q.hold = k.holds[at]
		k.holds = slices.Delete(k.holds, at, at+1)
	}
	return q
}

func (k *Kubernetes) answer(q *apiRequest, route apiRoute) (int, object) {
	k.mu.Lock()
	defer k.mu.Unlock()
	switch verb, resource, _ := strings.Cut(q.kind, " "); {
	case q.from == nil:
		return refuse(http.StatusUnauthorized, "Unauthorized", "Unauthorized")
	case slices.Contains(q.forbidden, q.kind):
		return refuse(http.StatusForbidden, "Forbidden", fmt.Sprintf("the user cannot %s resource %q", verb, resource))
	case q.URL.Query().Has("resourceVersion"):
		return refuse(http.StatusBadRequest, "BadRequest", "a real server could answer this from a stale cache")
	}
	return route(q)
}

func (k *Kubernetes) sleep(d time.Duration) {
	if d > 0 {
		select {
		case <-time.After(d):
		case <-k.c.TB.Context().Done():
		}
	}
}

func refuse(code int, reason, message string) (int, object) {
	return code, object{"kind": "Status", "code": code, "reason": reason, "message": message}
}

func notFound(resource, name string) (int, object) {
	code, status := refuse(http.StatusNotFound, "NotFound", fmt.Sprintf("%s %q not found", resource, name))
	status["details"] = object{"kind": resource, "name": name}
	return code, status
}
