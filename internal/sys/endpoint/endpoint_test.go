package endpoint

import (
	"context"
	"net"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"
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
	synctest.Test(t, func(t *testing.T) {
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
