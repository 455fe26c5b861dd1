package bench

import (
	"context"
	"fmt"
	"io"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"veche/internal/daemon/cli"
)

// kvCrowd is many watchers of one key, on streams with a connection each.
type kvCrowd struct {
	streams []pb.Watch_WatchClient
	each    int // watchers
}

// measureWatchers measures the time from a put until the last watcher has its event.
func (f *kvFigures) measureWatchers(ctx context.Context, o kvOptions, all map[int]*kvCluster, progress io.Writer) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	crowds := map[int]*kvCrowd{}
	for column, c := range all {
		w := &kvCrowd{each: o.watchers / kvStreams}
		crowds[column] = w
		for range kvStreams {
			conn, err := cli.Dial(c.Context(ctx), c.Nodes[c.leader].Client)
			if err != nil {
				return err
			}
			defer conn.Close()
			stream, err := pb.NewWatchClient(conn).Watch(ctx)
			if err != nil {
				return fmt.Errorf("watch: %w", err)
			}
			w.streams = append(w.streams, stream)
		}
		if err := atOnce(kvStreams, w.create); err != nil {
			return err
		}
	}
	told, cpu := map[int][]float64{}, map[int][]float64{}
	for turn := range 2*o.turns + 1 {
		for column, c := range all {
			before, err := usageOf(c.pids())
			if err != nil {
				return err
			}
			begin := time.Now()
			if err := c.clients.put(ctx, 0, []byte("crowd"), kvValue); err != nil {
				return err
			}
			if err := atOnce(kvStreams, crowds[column].hear); err != nil {
				return err
			}
			took := time.Since(begin)
			after, err := usageOf(c.pids())
			if err != nil {
				return err
			}
			if turn > 0 { // the first is a rehearsal
				told[column] = append(told[column], float64(took.Microseconds())/1000)
				cpu[column] = append(cpu[column], float64((after.cpu - before.cpu).Milliseconds()))
			}
		}
	}
	for column := range all {
		f[tellTime][column], f[tellCPU][column] = median(told[column]), median(cpu[column])
	}
	fmt.Fprintf(progress, "%d watchers were told %d times\n", o.watchers, 2*o.turns)
	return nil
}

// create makes the watchers of stream k.
func (w *kvCrowd) create(k int) error {
	for range w.each {
		create := &pb.WatchRequest_CreateRequest{CreateRequest: &pb.WatchCreateRequest{Key: []byte("crowd")}}
		if err := w.streams[k].Send(&pb.WatchRequest{RequestUnion: create}); err != nil {
			return err
		}
		if _, err := w.streams[k].Recv(); err != nil {
			return err
		}
	}
	return nil
}

// hear returns when each watcher of stream k has had one event.
func (w *kvCrowd) hear(k int) error {
	for range w.each {
		if _, err := w.streams[k].Recv(); err != nil {
			return err
		}
	}
	return nil
}
