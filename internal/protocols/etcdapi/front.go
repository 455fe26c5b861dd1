package etcdapi

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net"
	"net/http"
	"sync"
	"sync/atomic"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/health"
	healthpb "google.golang.org/grpc/health/grpc_health_v1"
	"google.golang.org/grpc/test/bufconn"

	"veche/internal/service"
	"veche/internal/service/auth"
	"veche/internal/service/listen"
	"veche/internal/sys/lazytimer"
	"veche/raft"
)

// Config configures a Front. No field may be nil.
type Config struct {
	Service *service.Service
	Gate    *auth.Gate
	Panics  *service.Panics
	Memory  *listen.Memory
	Load    *listen.Load
	// Running ends when the server begins to stop.
	Running context.Context

	// These mean what they do in the configuration of a server.
	Self                         raft.NodeID
	Name, Version                string
	RequestBytes                 int
	TxnOps                       int
	EtcdSnapshots                bool
	ConnStreams                  uint32
	PingMin, PingEvery, PingWait time.Duration
	// TLS is set if the server has Veche's own certificates.
	TLS bool
}

// A Front serves etcd's API. Create one with New.
type Front struct {
	timers  lazytimer.Queue // of requests
	cfg     Config
	metrics *requestMetrics
	grpc    *grpc.Server
	health  *health.Server
	routes  map[string]http.Handler

	returns returns

	inside  *bufconn.Listener // connects the gateway to grpc without a socket
	gateway *grpc.ClientConn
	usages  sync.Map // requests in JSON: *usage by its number as text
	numbers atomic.Uint64
}

// New returns a Front that does not serve yet.
func New(cfg Config) (*Front, error) {
	s := &Front{cfg: cfg, metrics: newRequestMetrics(), inside: bufconn.Listen(insideBuffer)}
	s.grpc = s.newGRPC()
	var err error
	if s.gateway, err = s.dialInside(); err != nil {
		return nil, fmt.Errorf("connect the gateway: %w", err)
	}
	if s.routes, err = s.newRoutes(); err != nil {
		return nil, fmt.Errorf("register the gateway: %w", err)
	}
	return s, nil
}

// Routes returns the handlers of HTTP, by their patterns. They need ServeGateway.
func (s *Front) Routes() map[string]http.Handler { return maps.Clone(s.routes) }

// Methods returns the methods of gRPC, by their services.
func (s *Front) Methods() map[string]grpc.ServiceInfo { return s.grpc.GetServiceInfo() }

// Serve serves gRPC on the connections of a listen.Mux until Drain.
func (s *Front) Serve(l net.Listener) error {
	if err := s.grpc.Serve(l); !errors.Is(err, grpc.ErrServerStopped) {
		return err
	}
	return nil
}

// ServeGateway serves the requests in JSON until Drain.
func (s *Front) ServeGateway() error { return s.Serve(s.inside) }

// SetServing sets what the health service of gRPC answers. It is ignored after Drain.
func (s *Front) SetServing(serving bool) {
	state := healthpb.HealthCheckResponse_NOT_SERVING
	if serving {
		state = healthpb.HealthCheckResponse_SERVING
	}
	s.health.SetServingStatus("", state)
}

// Drain refuses new requests, lets those in progress finish, and aborts the rest when ctx ends.
func (s *Front) Drain(ctx context.Context) {
	s.health.Shutdown()
	drained := make(chan struct{})
	go func() { s.grpc.GracefulStop(); close(drained) }()
	select {
	case <-drained:
	case <-ctx.Done():
		s.grpc.Stop() // ends GracefulStop too
		<-drained
	}
}

// Close closes the gateway, after Drain and after the last request of Routes.
func (s *Front) Close() {
	_ = s.gateway.Close()
	_ = s.inside.Close()
}
