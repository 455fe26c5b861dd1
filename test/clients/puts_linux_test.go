//go:build clients

package clients

import (
	"context"
	"fmt"
	"io"
	"os"
	"os/exec"
	"strconv"
	"strings"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"

	"veche/elect"
	"veche/internal/dev/beam"
	"veche/internal/dev/child"
	"veche/internal/dev/pgserver"
	"veche/internal/dev/testbed"
	"veche/internal/dev/testenv"
)

const manyPuts = 10_000

// Goal: each package puts 10,000 values of 200 bytes at once, into the store, into servers, and as a voter. None fails,
// and the term goes on. With a round trip of 10 ms, the store needs fewer than a tenth as many requests.
func TestPuts_ComeInThousands(t *testing.T) {
	ebin := t.TempDir()
	must(t, beam.Compile(ebin, erlangApp, "testdata/saver.erl"))
	for _, kind := range []string{"Go", "Python", "Erlang"} {
		t.Run(kind+"/store", func(t *testing.T) {
			db := pgserver.For(t, "fsync=on")
			link := pgserver.LinkTo(t, db.Addr())
			link.Tap(func(string) { <-time.After(10 * time.Millisecond) })
			save(t, kind, ebin, "--store="+link.URL())
			stored, err := db.SQL("select count(*) from veche where kind = 'value' and length(value) = 200")
			if requests := link.Queries.Load(); stored != fmt.Sprint(manyPuts) || requests > manyPuts/10 {
				t.Errorf("%s values are stored after %d requests: %v", stored, requests, err)
			}
		})
		t.Run(kind+"/servers", func(t *testing.T) {
			server := testbed.Processes(t, 3).Follower()
			save(t, kind, ebin, "--endpoints="+server.ClientAddr())
			server.MustHave(fmt.Sprint(kind, "/", manyPuts-1), strings.Repeat("v", 200))
		})
		t.Run(kind+"/voter", func(t *testing.T) {
			save(t, kind, ebin, "--name=a", "--peers=a="+testenv.FreeAddr(t), "--data-dir="+t.TempDir())
		})
	}
}

// save makes the puts through a package.
func save(t *testing.T, kind, ebin string, flags ...string) {
	var took time.Duration
	if kind == "Go" {
		took = saveInGo(t, flags)
	} else {
		cmd := exec.Command("python3", "-B", "testdata/saver.py")
		if kind == "Erlang" {
			cmd = exec.Command("erl", "-noinput", "+sbwt", "none", "-pa", ebin, "-s", "saver", "main", "-extra")
		}
		cmd.Args = append(append(cmd.Args, fmt.Sprint(manyPuts)), flags...)
		cmd.Env = append(os.Environ(), "VECHE_PROGRAM="+testenv.Veche(t), "PYTHONPATH="+pythonPackage+"/src")
		p := child.Start(t, cmd)
		millis, err := strconv.Atoi(p.Out.Await())
		must(t, err)
		p.MustExit(0)
		took = time.Duration(millis) * time.Millisecond
	}
	if t.Log("the puts have taken", took.Round(time.Millisecond)); took > 10*time.Second {
		testenv.TooSlow(t, "want at most 10 s")
	}
}

func saveInGo(t *testing.T, flags []string) (took time.Duration) {
	s, err := elect.Start(elect.Config{Program: testenv.Veche(t), Args: flags, Stderr: io.Discard})
	must(t, err)
	defer func() { must(t, s.Close(context.Background())) }()
	must(t, s.Lead(t.Context(), "job", func(ctx context.Context, term elect.Term) error {
		var puts errgroup.Group
		began := time.Now()
		for n := range manyPuts {
			puts.Go(func() error { return s.PutIn(ctx, term, fmt.Sprint("Go/", n), strings.Repeat("v", 200)) })
		}
		err := puts.Wait()
		if took = time.Since(began); err != nil || ctx.Err() != nil {
			t.Errorf("a put returns %v, and the term's context %v", err, ctx.Err())
		}
		return nil
	}))
	return took
}
