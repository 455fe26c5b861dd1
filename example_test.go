package veche_test

import (
	"context"
	"fmt"
	"io"
	"log/slog"
	"os"
	"time"

	"veche"
)

// One member is a cluster as well, of which little can fail. With three of them, each in a
// process of its own, the job runs on one of the three.
func ExampleNode_Lead() {
	dir, err := os.MkdirTemp("", "veche-example-")
	if err != nil {
		panic(err)
	}
	defer os.RemoveAll(dir)
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	n, err := veche.Open(dir, "a", map[string]string{"a": "127.0.0.1:0"}, nil, veche.Config{Found: true, Logger: slog.New(slog.DiscardHandler)})
	if err != nil {
		panic(err)
	}
	defer n.Close(ctx)
	err = n.Lead(ctx, func(ctx context.Context, t veche.Term) error {
		fmt.Println("this member leads:", t.Valid())
		return nil
	})
	fmt.Println("the job ended with", err)
	// Output:
	// this member leads: true
	// the job ended with <nil>
}

// Members encrypt what they send, and refuse all others, if they have keys. The command
// "veche certs a=10.0.0.1 b=10.0.0.2 c=10.0.0.3" makes a directory with the keys of each member.
func ExampleConfig_TLS() {
	members := map[string]string{"a": "10.0.0.1:7000", "b": "10.0.0.2:7000", "c": "10.0.0.3:7000"}
	n, err := veche.Open("a.veche", "a", members, nil, veche.Config{TLS: "certs/a"})
	if err != nil {
		panic(err)
	}
	defer n.Close(context.Background())
}

// register is a state machine with one value.
type register struct{ value string }

func (r *register) Apply(e veche.Entry) (any, error) {
	before := r.value
	r.value = string(e.Data)
	return before, nil
}

func (r *register) Snapshot() func(io.Writer) error {
	value := r.value
	return func(w io.Writer) error { _, err := io.WriteString(w, value); return err }
}

func (r *register) Restore(in io.Reader) error {
	b, err := io.ReadAll(in)
	r.value = string(b)
	return err
}

func ExampleNode_Propose() {
	dir, err := os.MkdirTemp("", "veche-example-")
	if err != nil {
		panic(err)
	}
	defer os.RemoveAll(dir)
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	r := &register{value: "empty"}
	n, err := veche.Open(dir, "a", map[string]string{"a": "127.0.0.1:0"}, r, veche.Config{Found: true, Logger: slog.New(slog.DiscardHandler)})
	if err != nil {
		panic(err)
	}
	defer n.Close(ctx)
	before, err := n.Propose(ctx, []byte("full"))
	fmt.Println("it was", before, err)
	err = n.Read(ctx, func() { fmt.Println("it is", r.value) })
	fmt.Println(err)
	// Output:
	// it was empty <nil>
	// it is full
	// <nil>
}
