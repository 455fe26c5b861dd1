package endpoint

import (
	"context"
	"errors"
	"net"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"veche/internal/dev/testenv"
)

// Goal: addresses are read as people type them, and recorded in one form, which is that of earlier
// releases if they can express it.
func TestRecord_HasOneFormForEachAddress(t *testing.T) {
	for _, c := range []struct{ typed, plain, own string }{
		{"a:1", "a:1", "a:1"},
		{" HTTP://a:1/ ,", "a:1", "http://a:1"},
		{"https://[::1]:1,https://[::1]:1", "https://[::1]:1", "[::1]:1"},
		{"unix:///run/A.sock, b:1,https://a:1", "http://b:1,https://a:1,unix:///run/A.sock", "https://a:1,https://b:1,unix:///run/A.sock"},
		{"unixs:a:2379", "unixs://a:2379", "unixs://a:2379"},
		{"unix:2379", "unix:2379", "unix:2379"},
	} {
		urls, err := Parse(c.typed)
		if plain, own := Record(urls, false), Record(urls, true); err != nil || plain != c.plain || own != c.own {
			t.Errorf("%q is recorded as %q, and with own keys as %q: %v", c.typed, plain, own, err)
		}
	}
	if got := slices.Concat(Recorded("a:1", true), Recorded("", true), Recorded("http://a:1,unix://b", true)); !slices.Equal(got, []string{"https://a:1", "http://a:1", "unix://b"}) {
		t.Errorf("the URLs are %q", got)
	}
}

func TestParse_NamesTheCause(t *testing.T) {
	for typed, want := range map[string]string{
		" , ": "host:port", "http://a": "host:port", "a:70000": "not a port", "tcp://a:1": `"tcp" is unknown`, "unix://": "name a socket",
		"http://a:1/v3": "without a path", "http://me@a:1": "a user", "a:1 b:2": "spaces", "a:1,b": `"b": `,
	} {
		if _, err := Parse(typed); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: got %v, want %q", typed, err, want)
		}
	}
}

func TestOverlap_IgnoresSchemes(t *testing.T) {
	if !Overlap("a:1", "http://b:1,https://a:1") || Overlap("a:1", "unix://a:1") || Overlap("a:1", "a:2") || Overlap("", "") {
		t.Error("the wrong addresses overlap")
	}
}

// Goal: a URL that drops all packets does not use up the time of the next one. Method: virtual time.
func TestDial_LeavesTimeForTheNextURL(t *testing.T) {
	testenv.Bubble(t, func(t *testing.T) {
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		_, err := Dial(ctx, []URL{{Addr: "silent:1"}, {Addr: "good:1"}}, func(ctx context.Context, u URL) (net.Conn, error) {
			if u.Addr == "silent:1" {
				<-ctx.Done()
			}
			return nil, ctx.Err()
		})
		if err != nil {
			t.Error(err)
		}
	})
}

// Goal: only the socket of a server that has ended is replaced.
func TestListenSocket_ReplacesOnlyWhatIsLeftOver(t *testing.T) {
	t.Chdir(t.TempDir())
	first, err := ListenSocket("socket")
	if err != nil {
		t.Fatal(err)
	}
	if _, err := ListenSocket("socket"); err == nil {
		t.Error("a socket in use was replaced")
	}
	first.(*net.UnixListener).SetUnlinkOnClose(false) // as if it was killed
	first.Close()
	second, err := ListenSocket("socket")
	if err != nil {
		t.Fatal(err)
	}
	second.Close()
	if err := os.WriteFile("file", []byte("data"), 0o600); err != nil {
		t.Fatal(err)
	}
	_, err = ListenSocket("file")
	if kept, _ := os.ReadFile("file"); err == nil || string(kept) != "data" {
		t.Errorf("a file has become %q: %v", kept, err)
	}
}

// Goal: a Listener tells which port a connection came from, and Close ends Accept.
func TestJoin_TellsPlainPortsApart(t *testing.T) {
	var ports []Port
	for _, plain := range []bool{false, true} {
		l, err := net.Listen("tcp", "127.0.0.1:0")
		if err != nil {
			t.Fatal(err)
		}
		ports = append(ports, Port{l, plain})
	}
	joined := Join(ports...)
	for _, p := range ports {
		near, err := net.Dial("tcp", p.Addr().String())
		if err != nil {
			t.Fatal(err)
		}
		far, plain, err := joined.Next()
		if err != nil || plain != p.Plain {
			t.Fatalf("plain is %v, want %v: %v", plain, p.Plain, err)
		}
		near.Close()
		far.Close()
	}
	joined.Close()
	if _, err := joined.Accept(); !errors.Is(err, net.ErrClosed) {
		t.Error(err)
	}
}
