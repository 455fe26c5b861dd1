package listen

import (
	"context"
	"log/slog"
	"net/http"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"veche/internal/dev/memnet"
	"veche/internal/dev/testenv"
	"veche/internal/dev/testpki"
	"veche/internal/service/auth"
	"veche/internal/sys/secure"
)

// Goal: the requests of a stranger that offers both protocols hold bounded memory, and give way to
// those of the next client. Method: keep as many handlers waiting as the budget has room for.
func TestHTTP2_WaitingRequestsGiveWay(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		on := memnet.Loopback(t)
		const room = 4
		ca := testpki.New(t, testpki.Cfssl)
		pair := ca.Issue("server", testpki.Server, "127.0.0.1")
		keys, err := secure.OpenFiles(secure.Files{Cert: pair.Cert, Key: pair.Key}, nil)
		testenv.Check(t, err)
		l, err := on.Listen("127.0.0.1:0")
		testenv.Check(t, err)
		memory := NewMemory(1 << 30)
		memory.Answers.Max = room * http2RequestBytes
		m := NewMux(keys.ListenHTTP2(l), NewSlots(100, memory), time.Minute)
		m.Roles = true
		log, waiting := slog.New(slog.DiscardHandler), make(chan struct{})
		s := (&Guard{Gate: auth.NewGate(nil, "n1", log), Log: log}).NewHTTP(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
			if r.URL.Path == "/wait" {
				waiting <- struct{}{}
				<-r.Context().Done()
			}
		}))
		m.ServeHTTP2(s)
		var tasks sync.WaitGroup
		defer tasks.Wait()
		defer m.Close()
		defer s.Close()
		tasks.Go(func() { _ = m.Serve() })
		tasks.Go(func() { _ = s.Serve(m.HTTP()) })

		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		get := func(tr *http.Transport, path string) error {
			r, _ := http.NewRequestWithContext(ctx, http.MethodGet, "https://"+l.Addr().String()+path, nil)
			res, err := tr.RoundTrip(r)
			if err == nil {
				res.Body.Close()
			}
			return err
		}
		client := func() *http.Transport {
			return &http.Transport{DialContext: on.Dialer(0), TLSClientConfig: ca.Config(testpki.Pair{}), ForceAttemptHTTP2: true}
		}
		first, ended := client(), make(chan error, room)
		for range room {
			tasks.Go(func() { ended <- get(first, "/wait") })
			select {
			case <-waiting:
			case err := <-ended:
				t.Fatal(err)
			}
		}
		if held := memory.Answers.Bytes(); held != memory.Answers.Max {
			t.Errorf("%d waiting requests hold %d bytes", room, held)
		}
		if err := get(client(), "/"); err != nil {
			t.Errorf("the next client: %v", err)
		}
		if err := <-ended; err == nil || ctx.Err() != nil {
			t.Errorf("the stranger's request has not been ended: %v", err)
		}
	})
}
