package veche_test

import (
	"context"
	"fmt"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"os"
	"time"

	"veche"
)

// A program waits for a leader, looks at its member, and lets others look at it over HTTP.
func ExampleNode_Status() {
	dir, err := os.MkdirTemp("", "veche-example-")
	if err != nil {
		panic(err)
	}
	defer os.RemoveAll(dir)
	n, err := veche.Open(dir, "a", map[string]string{"a": "127.0.0.1:0"}, nil, veche.Config{Found: true, Logger: slog.New(slog.DiscardHandler)})
	if err != nil {
		panic(err)
	}
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	defer n.Close(ctx)

	for l := range n.LeaderChanges(ctx) {
		if l.Leader != "" {
			fmt.Println(l.Reason)
			break
		}
	}
	s := n.Status()
	fmt.Println(s.Name, "is", s.Role, "of", len(s.Members))

	mux := http.NewServeMux()
	mux.Handle("/veche/", n.Handler()) // also /veche/metrics, /veche/status, /veche/readyz and /veche/livez
	answer := httptest.NewRecorder()
	mux.ServeHTTP(answer, httptest.NewRequest(http.MethodGet, "/veche/health", nil))
	fmt.Println(answer.Code, answer.Body)
	// Output:
	// a leads term 1, and is the first leader since this member was opened
	// a is leader of 1
	// 200 {"health":"true","reason":""}
}
