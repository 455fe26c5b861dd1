package etcdapi

import (
	"context"
	"strconv"
	"sync"

	"github.com/prometheus/client_golang/prometheus"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc/tap"
)

const (
	// apiMinors limits the versions of etcd's API that have series of their own, since clients
	// choose the label: 3.0 to 3.19.
	apiMinors  = 20
	apiUnknown = "unknown"
)

// clientRequests counts requests by their client's version. Its maps are complete before the
// first request, so that counting takes no lock and no memory.
type clientRequests struct {
	total    *prometheus.CounterVec
	versions map[string]func() (unary, stream prometheus.Counter) // the first call adds the series
	streams  map[string]bool                                      // by the full name of each method
}

func newClientRequests() *clientRequests {
	c := &clientRequests{
		total: prometheus.NewCounterVec(prometheus.CounterOpts{Name: "etcd_server_client_requests_total",
			Help: "Requests by the version of etcd's API that their client names."}, []string{"type", "client_api_version"}),
		versions: map[string]func() (_, _ prometheus.Counter){}, streams: map[string]bool{},
	}
	add := func(version string) {
		c.versions[version] = sync.OnceValues(func() (_, _ prometheus.Counter) {
			return c.total.WithLabelValues("unary", version), c.total.WithLabelValues("stream", version)
		})
	}
	for minor := range apiMinors {
		add("3." + strconv.Itoa(minor))
	}
	add(apiUnknown)
	c.versions[apiUnknown]() // so that the metric exists from the start
	return c
}

// counting returns next with a count of the requests. An interceptor would get only a copy of their metadata.
func (c *clientRequests) counting(next tap.ServerInHandle) tap.ServerInHandle {
	return func(ctx context.Context, info *tap.Info) (context.Context, error) {
		var of func() (_, _ prometheus.Counter)
		if named := info.Header[rpctypes.MetadataClientAPIVersionKey]; len(named) > 0 {
			of = c.versions[named[0]]
		}
		if of == nil {
			of = c.versions[apiUnknown]
		}
		if unary, stream := of(); c.streams[info.FullMethodName] {
			stream.Inc()
		} else {
			unary.Inc()
		}
		return next(ctx, info)
	}
}
