package manual

import (
	"cmp"
	"fmt"
	"go/ast"
	"maps"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"testing"

	"google.golang.org/grpc/codes"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/reflect/protoregistry"

	"veche/internal/sys/secure"
)

// purposes describes each path of HTTP besides those of the JSON gateway.
var purposes = map[string]string{
	"/":        "The dashboard.",
	"/built/":  "The compiled model.",
	"/cluster": "The state of all members, as the dashboard reads it.",
	"/events":  "A stream of this member's decisions and their reasons.",
	"/health": "[The check for monitoring](../operate/monitoring.md#health-checks). " +
		"With `?serializable=true` it fails only if `/livez` does.",
	"/leader":                   "200 on a leader that a majority has confirmed, else 503: for load balancers. The body names the leader.",
	"/livez":                    "200 unless a restart would help.",
	"/livez/serializable_read":  "The one check of `/livez`: this member has not halted, and its state machine needs no restart.",
	"/metrics":                  "[Metrics](#metrics) for Prometheus.",
	"/model":                    "The model.",
	"/model/":                   "Redirects to `/model`.",
	"/readyz":                   "200 if the five checks below pass; `?exclude=NAME` omits one.",
	"/readyz/data_corruption":   "This member's data do not differ from the others'.",
	"/readyz/linearizable_read": "A linearizable read works, or it waits while the whole cluster is slow.",
	"/readyz/non_learner":       "This member is a voter. With `--peers`, no change of the voters is due.",
	"/readyz/serializable_read": "The same as `/livez/serializable_read`.",
	"/readyz/progress":          "This member is not stuck, behind or slow, or the others do no better.",
	"/replay.html":              "Plays a recording of the dashboard.",
	"/status":                   "The same as `/veche/v1/status`.",
	"/v3beta/":                  "The same as `/v3/`: each path below has the right of its method.",
	"/veche/v1/change":          "Changes the members, for `veche member` and `veche skip`.",
	"/veche/v1/sessions":        "This member's part of `/zookeeper/sessions`, for the other members.",
	"/veche/v1/look":            "This member's part of `/cluster`, for the other members.",
	"/veche/v1/lane":            "A life lane of a steward and its application. Its orderly end revokes their client lease.",
	"/veche/v1/transfer":        "Transfers leadership, for `veche transfer`.",
	"/version":                  "The versions of the server and of etcd's API.",
	"/web/":                     "Scripts and styles of the pages.",
	"/zookeeper/nodes":          "A node of ZooKeeper's tree at `?path=`, and a page of its children from the name `&from=` on, as the dashboard reads them.",
	"/zookeeper/sessions":       "A page of ZooKeeper's sessions from the id `?from=` on, as the dashboard reads it.",

	"/veche/v1/status": "The state of this member as JSON, for `veche status`. " +
		"With `?examine` the members first test their disks. `?masters` adds the first ten masters.",
}

// requests replace the empty request for methods that would not answer it.
var requests = map[string]string{
	"etcdserverpb.Watch/Watch":       `{"create_request": {"key": "YQ=="}}`,
	"v3electionpb.Election/Campaign": `{"name": "YQ=="}`,
	"v3electionpb.Election/Observe":  `{"name": "YQ=="}`,
}

// changing are requests that need a higher right than the empty one of their method.
var changing = map[string]struct{ request, what string }{
	"etcdserverpb.KV/Txn":            {`{"success": [{"request_put": {"key": "Yg=="}}]}`, "to write"},
	"etcdserverpb.Maintenance/Alarm": {`{"action": "DEACTIVATE"}`, "to change one"},
}

// Goal: the reference has every route with its port, method and right. Method: send a real server
// a request of each role for each path that its source names and each method of etcd's API.
func TestReference_Routes(t *testing.T) {
	var plain, methods Reference
	visitSite(t, func(s *site) {
		s.httpTable(&plain)
		s.grpcTable(&methods)
	})
	CheckTables(t, "metrics.md", "Routes", &plain, &methods)
}

// leastRole returns the first role that is not refused.
func leastRole(refused func(secure.Role) bool) string {
	for role := range secure.Member + 1 {
		if !refused(role) {
			return strings.Replace(role.String(), secure.Nobody.String(), "none", 1)
		}
	}
	return "refused"
}

var pattern = regexp.MustCompile(`^(?:GET |POST )?(/[a-z0-9_/.-]*)(?:\{\$\})?$`)

func (s *site) httpTable(r *Reference) {
	paths := map[string]bool{}
	eachString(s.t, inService, func(text string, _ ast.Expr, _ []ast.Node) {
		if m := pattern.FindStringSubmatch(text); m != nil && !strings.HasPrefix(m[1], "/v3/") {
			paths[m[1]] = true
		}
	})
	r.Table("Method", "Path", "Port", "Role", "Purpose")
	undescribed := maps.Clone(purposes)
	for _, path := range slices.Sorted(maps.Keys(paths)) {
		for _, method := range []string{"GET", "POST"} {
			ports := slices.DeleteFunc([]string{"client", "HTTP"}, func(port string) bool {
				code, _ := s.request(secure.Nobody, method, port, path, false)
				return code == http.StatusNotFound || code == http.StatusMethodNotAllowed || code/100 == 3 && purposes[path] == ""
			})
			if len(ports) == 0 {
				continue
			}
			if delete(undescribed, path); purposes[path] == "" {
				s.t.Errorf("%s %s is served; add its purpose to this test", method, path)
			}
			r.Row(method, Code(path), strings.Join(ports, ", "), leastRole(func(role secure.Role) bool {
				code, _ := s.request(role, method, ports[0], path, false)
				return code == http.StatusUnauthorized || code == http.StatusForbidden
			}), purposes[path])
		}
	}
	for path := range undescribed {
		s.t.Errorf("%s has a purpose, but was not found", path)
	}
}

var gatewayPath = regexp.MustCompile(`"(/v3/[a-z/_-]+)"`)

func (s *site) grpcTable(r *Reference) {
	r.Table("Method", "Path", "Role")
	var missing []string
	for _, name := range []protoreflect.FullName{"etcdserverpb.KV", "etcdserverpb.Watch", "etcdserverpb.Lease", "v3lockpb.Lock",
		"v3electionpb.Election", "etcdserverpb.Cluster", "etcdserverpb.Maintenance", "etcdserverpb.Auth", "grpc.health.v1.Health"} {
		service, err := protoregistry.GlobalFiles.FindDescriptorByName(name)
		check(s.t, err)
		methods := service.(protoreflect.ServiceDescriptor).Methods()
		for k := range methods.Len() {
			m, code := methods.Get(k), codes.OK
			rightFor := func(request string) string {
				return leastRole(func(role secure.Role) bool {
					code = s.call(role, m, request)
					return code == codes.Unauthenticated || code == codes.PermissionDenied
				})
			}
			right := rightFor(cmp.Or(requests[methodName(m)], "{}"))
			if code == codes.Unimplemented {
				missing = append(missing, string(name.Name()+"/"+m.Name()))
				continue
			}
			if c, ok := changing[methodName(m)]; ok {
				right += "; " + rightFor(c.request) + " " + c.what
			}
			var paths []string
			for _, p := range gatewayPath.FindAllStringSubmatch(fmt.Sprint(m.Options()), -1) {
				paths = append(paths, p[1])
			}
			r.Row(Code(methodName(m)), Code(paths...), right)
		}
	}
	for _, name := range missing {
		r.Row(Code(name), "", "not implemented")
	}
}
