package daemon

import (
	"time"

	"github.com/spf13/pflag"
)

// streams has etcd's settings of gRPC connections.
type streams struct {
	perConn                      uint32
	pingMin, pingEvery, pingWait time.Duration
}

func (s *streams) flags(fs *pflag.FlagSet) {
	fs.Uint32Var(&s.perConn, "max-concurrent-streams", 0, "most requests and streams of one connection at a time (default: as many as memory allows)")
	fs.DurationVar(&s.pingMin, "grpc-keepalive-min-time", 5*time.Second, "least time between two pings of a client")
	fs.DurationVar(&s.pingEvery, "grpc-keepalive-interval", 2*time.Hour, "silence after which a client is pinged; 0 is never")
	fs.DurationVar(&s.pingWait, "grpc-keepalive-timeout", 20*time.Second, "time for a client to answer a ping; with 0 none is sent")
}

// checkStreams translates times of 0, which turn something off for etcd and select the default for
// server.Config.
func (c *Config) checkStreams() {
	s := &c.streams
	if c.given["grpc-keepalive-min-time"] {
		s.pingMin = max(s.pingMin, time.Nanosecond)
	}
	if c.given["grpc-keepalive-interval"] && s.pingEvery <= 0 || c.given["grpc-keepalive-timeout"] && s.pingWait <= 0 {
		s.pingEvery, s.pingWait = -1, -1
	}
}
