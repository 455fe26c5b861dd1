package config

import (
	"time"

	"github.com/spf13/pflag"
)

// streams has etcd's settings of gRPC connections.
type streams struct {
	PerConn                      uint32
	PingMin, PingEvery, PingWait time.Duration
}

func (s *streams) flags(fs *pflag.FlagSet) {
	fs.Uint32Var(&s.PerConn, "max-concurrent-streams", 0, "most requests and streams of one connection at a time (default: as many as memory allows)")
	fs.DurationVar(&s.PingMin, "grpc-keepalive-min-time", 5*time.Second, "least time between two pings of a client")
	fs.DurationVar(&s.PingEvery, "grpc-keepalive-interval", 2*time.Hour, "silence after which a client is pinged; 0 is never")
	fs.DurationVar(&s.PingWait, "grpc-keepalive-timeout", 20*time.Second, "time for a client to answer a ping; with 0 none is sent")
}

// checkStreams translates times of 0, which turn something off for etcd and select the default for
// server.Config.
func (c *Config) checkStreams() {
	s := &c.Streams
	if c.Given["grpc-keepalive-min-time"] {
		s.PingMin = max(s.PingMin, time.Nanosecond)
	}
	if c.Given["grpc-keepalive-interval"] && s.PingEvery <= 0 || c.Given["grpc-keepalive-timeout"] && s.PingWait <= 0 {
		s.PingEvery, s.PingWait = -1, -1
	}
}
