package etcdapi

import (
	"path"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
)

// requestMetrics count and time the requests of each method.
type requestMetrics struct {
	started *prometheus.CounterVec
	handled *prometheus.CounterVec
	seconds *prometheus.HistogramVec
	clients *clientRequests
	methods sync.Map // *methodMetrics by the full name of the method
}

// requestBuckets range from a local read to the request timeout.
var requestBuckets = []float64{.0001, .00025, .0005, .001, .0025, .005, .01, .025, .05, .1, .25, .5, 1, 2.5, 7.5}

func newRequestMetrics() *requestMetrics {
	return &requestMetrics{
		clients: newClientRequests(),
		started: prometheus.NewCounterVec(prometheus.CounterOpts{Name: "grpc_server_started_total",
			Help: "Requests that were received, by method."}, []string{"grpc_type", "grpc_service", "grpc_method"}),
		handled: prometheus.NewCounterVec(prometheus.CounterOpts{Name: "grpc_server_handled_total",
			Help: "Requests that were answered, by method and code."}, []string{"grpc_type", "grpc_service", "grpc_method", "grpc_code"}),
		seconds: prometheus.NewHistogramVec(prometheus.HistogramOpts{Name: "grpc_server_handling_seconds",
			Help: "Time from a request to its answer, by method.", Buckets: requestBuckets}, []string{"grpc_type", "grpc_service", "grpc_method"}),
	}
}

// Collectors returns the metrics of requests.
func (s *Front) Collectors() []prometheus.Collector {
	return []prometheus.Collector{s.metrics.started, s.metrics.handled, s.metrics.seconds, s.metrics.clients.total}
}

// declare starts the counters of a server's methods at 0. etcd's dashboard subtracts the streams
// that have ended from those that have started, and shows nothing while either is missing. An alert on the rate of
// errors would miss the first ones.
func (m *requestMetrics) declare(g *grpc.Server) {
	for service, info := range g.GetServiceInfo() {
		for _, method := range info.Methods {
			shape := shapeUnary
			switch {
			case method.IsClientStream:
				shape = shapeBidiStream
			case method.IsServerStream:
				shape = shapeServerStream
			}
			m.clients.streams["/"+service+"/"+method.Name] = shape != shapeUnary
			m.started.WithLabelValues(shape, service, method.Name)
			for code := codes.OK; code <= codes.Unauthenticated; code++ {
				m.handled.WithLabelValues(shape, service, method.Name, code.String())
			}
		}
	}
}

// The types of a method, by the names that etcd's dashboards select.
const (
	shapeUnary        = "unary"
	shapeServerStream = "server_stream"
	shapeBidiStream   = "bidi_stream" // both stream; etcd has no method where only the client does
)

// methodMetrics are the metrics of one method, found once.
type methodMetrics struct {
	started, succeeded prometheus.Counter
	seconds            prometheus.Observer
	handled            *prometheus.CounterVec // by code
}

// request counts a request, and returns the function that counts its answer. Only
// registered methods get here, so the number of labels is limited.
func (m *requestMetrics) request(shape, method string) (answered func(codes.Code)) {
	begin := time.Now()
	found, ok := m.methods.Load(method)
	if !ok {
		service, name := path.Base(path.Dir(method)), path.Base(method)
		handled := m.handled.MustCurryWith(prometheus.Labels{"grpc_type": shape, "grpc_service": service, "grpc_method": name})
		found, _ = m.methods.LoadOrStore(method, &methodMetrics{
			started: m.started.WithLabelValues(shape, service, name), succeeded: handled.WithLabelValues(codes.OK.String()),
			seconds: m.seconds.WithLabelValues(shape, service, name), handled: handled})
	}
	of := found.(*methodMetrics)
	of.started.Inc()
	return func(code codes.Code) {
		if code == codes.OK {
			of.succeeded.Inc()
		} else {
			of.handled.WithLabelValues(code.String()).Inc()
		}
		of.seconds.Observe(time.Since(begin).Seconds())
	}
}
