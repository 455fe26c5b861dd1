package etcdapi

import (
	"context"
	"strconv"
	"sync/atomic"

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

var clientRequestsDesc = prometheus.NewDesc("etcd_server_client_requests_total",
	"Requests by the version of etcd's API that their client names.", []string{"type", "client_api_version"}, nil)

// clientRequests counts requests by their client's version. Its maps are complete before the
// first request, so that counting takes no lock and no memory.
type clientRequests struct {
	versions map[string]*requestCounts
	streams  map[string]bool // by the full name of each method
}

type requestCounts struct{ unary, stream atomic.Uint64 }

func newClientRequests() *clientRequests {
	c := &clientRequests{versions: map[string]*requestCounts{apiUnknown: {}}, streams: map[string]bool{}}
	for minor := range apiMinors {
		c.versions["3."+strconv.Itoa(minor)] = &requestCounts{}
	}
	return c
}

// counting returns next with a count of the requests. An interceptor would get only a copy of their metadata.
func (c *clientRequests) counting(next tap.ServerInHandle) tap.ServerInHandle {
	return func(ctx context.Context, info *tap.Info) (context.Context, error) {
		var of *requestCounts
		if named := info.Header[rpctypes.MetadataClientAPIVersionKey]; len(named) > 0 {
			of = c.versions[named[0]]
		}
		if of == nil {
			of = c.versions[apiUnknown]
		}
		if c.streams[info.FullMethodName] {
			of.stream.Add(1)
		} else {
			of.unary.Add(1)
		}
		return next(ctx, info)
	}
}

func (c *clientRequests) Describe(out chan<- *prometheus.Desc) { out <- clientRequestsDesc }

func (c *clientRequests) Collect(out chan<- prometheus.Metric) {
	for version, of := range c.versions {
		if unary, stream := of.unary.Load(), of.stream.Load(); unary+stream > 0 || version == apiUnknown {
			out <- prometheus.MustNewConstMetric(clientRequestsDesc, prometheus.CounterValue, float64(unary), "unary", version)
			out <- prometheus.MustNewConstMetric(clientRequestsDesc, prometheus.CounterValue, float64(stream), "stream", version)
		}
	}
}
