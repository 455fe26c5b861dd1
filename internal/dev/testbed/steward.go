package testbed

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"veche/internal/dev/child"
	"veche/internal/dev/testenv"
	"veche/internal/elect/electcmd"
	"veche/internal/sys/network"
)

// An Application is the program that a steward serves, by docs/reference/protocol.md. The test plays it, and no fault stops it.
type Application struct {
	// Lines has what the steward writes, and is closed when that has ended.
	Lines <-chan string

	m  *Member
	in io.Writer

	hello string // that line, once MustHear has taken it
}

// Elect starts veche elect --stdio and says hello. It does not wait for the answer. The bed sets the name and
// Flags before the flags, and a voter's directory. Stop closes the input.
func (m *Member) Elect(flags ...string) *Application {
	m.c.Helper()
	m.again = func() { m.Elect(flags...) }
	args := append([]string{"--name=" + m.Name}, m.Flags...)
	has := func(name string) bool {
		return slices.ContainsFunc(flags, func(f string) bool { return strings.HasPrefix(f, name) })
	}
	if has("--peers") || has("--join") || has("--witness=") {
		args = append(args, "--data-dir="+m.Dir())
	}
	if has("--witness=") && m.c.isVirtual() {
		args = slices.Insert(args, 0, fmt.Sprint("--listen-peer=:", peerPort))
	}
	args, lines := append(args, flags...), make(chan string, linesMax)
	app := &Application{Lines: lines, m: m}
	var out io.Reader
	if m.c.isVirtual() {
		app.in, out = m.newGuest(args).elect(args)
	} else {
		app.in, out = m.execSteward(args)
	}
	namesWitness := func(v string) bool { return strings.HasPrefix(v, "VECHE_WITNESS=") }
	m.app, m.ephemeral = app, has("--witness=") || slices.ContainsFunc(m.Env, namesWitness)
	m.c.tasks.Go(func() { app.read(out, lines) })
	app.Say("hello 1 0")
	return app
}

// elect runs veche elect --stdio, and returns its input and output.
func (p *guest) elect(args []string) (io.Writer, io.Reader) {
	near, far := p.m.c.client.Pipe(p.sockets)
	env := slices.Clone(p.m.Env)
	getenv := func(name string) string {
		value, _ := lookUp(env, name)
		return value
	}
	p.run(func(ctx context.Context) error {
		context.AfterFunc(ctx, func() { _ = near.(interface{ CloseWrite() error }).CloseWrite() }) // the test may have ended
		command := electcmd.Guest{Platform: p.platform, Stdio: far, Log: p.log, Getenv: getenv}
		return command.Run(context.WithoutCancel(ctx), args)
	})
	return near, near
}

// App returns the application of the latest process, or nil if that is no steward.
func (m *Member) App() *Application { return m.app }

// AwaitReady waits until /readyz of each member's client address answers 200. It asks without TLS, as a probe does.
func (c *Cluster) AwaitReady(members ...*Member) {
	c.Helper()
	for _, m := range members {
		c.Await(func(ctx context.Context) error {
			req, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+m.ClientAddr()+"/readyz", nil)
			testenv.Check(c, err)
			res, err := (&http.Transport{DialContext: network.Dial, DisableKeepAlives: true}).RoundTrip(req)
			if err != nil {
				return err
			}
			defer res.Body.Close()
			if body, _ := io.ReadAll(res.Body); res.StatusCode != http.StatusOK || strings.TrimSpace(string(body)) != "ok" {
				return fmt.Errorf("%s answers %s: %s", m, res.Status, body)
			}
			return nil
		})
	}
}

// Say writes a line to the steward. Any goroutine may call it.
func (a *Application) Say(format string, args ...any) {
	line := fmt.Sprintf(format, args...)
	a.note("is told", line)
	_, _ = io.WriteString(a.in, line+"\n") // the end of the steward shows in Lines
}

// MustHear returns the next of Lines that has all parts.
func (a *Application) MustHear(parts ...string) string {
	a.m.c.Helper()
	for limit := time.After(a.m.c.timeout); ; {
		select {
		case line, more := <-a.Lines:
			if strings.HasPrefix(line, "hello ") {
				a.hello = line
			}
			if !more {
				a.m.c.Fatalf("%s has ended without saying %q", a.m, parts)
			} else if child.HasAll(line, parts...) {
				return line
			}
		case <-limit:
			a.m.c.Fatalf("%s does not say %q", a.m, parts)
		}
	}
}

// Expect ends the test unless the next of Lines is want.
func (a *Application) Expect(want string) {
	a.m.c.Helper()
	if got := a.MustHear(); got != want {
		a.m.c.Fatalf("%s says %.200q, want %.200q", a.m, got, want)
	}
}

// Member returns the machine of the application and its steward.
func (a *Application) Member() *Member { return a.m }

// Win campaigns, waits until it is elected, and returns its token. It does not ask for a promise afterwards.
func (a *Application) Win(election string, value ...string) int64 {
	a.m.c.Helper()
	a.Say("campaign %s", strings.Join(append([]string{election}, value...), " "))
	elected := make(chan struct{})
	defer close(elected)
	a.m.c.tasks.Go(func() { // a silent application is no candidate
		for tick := time.Tick(pollMax); ; a.Say("ask 0") {
			select {
			case <-tick:
			case <-elected:
				return
			}
		}
	})
	token, err := strconv.ParseInt(strings.Fields(a.MustHear("elected " + election + " "))[2], 10, 64)
	testenv.Check(a.m.c, err)
	return token
}

// AwaitUnready asks the steward whether it is ready, until it gives a reason with all parts.
func (a *Application) AwaitUnready(parts ...string) {
	a.m.c.Helper()
	a.m.c.Await(func(context.Context) error {
		a.Say("ready 0")
		if got := strings.ReplaceAll(a.MustHear("ready 0"), "%20", " "); !strings.HasPrefix(got, "unready") || !child.HasAll(got, parts...) {
			return fmt.Errorf("%s says %q, want the reason %q", a.m, got, parts)
		}
		return nil
	})
}

func (a *Application) read(out io.Reader, lines chan<- string) {
	defer close(lines)
	for in := bufio.NewReader(out); ; {
		line, err := in.ReadString('\n')
		if err != nil {
			return
		}
		line = strings.TrimSuffix(line, "\n")
		a.note("says", line)
		select {
		case lines <- line:
		case <-a.m.c.TB.Context().Done():
		}
	}
}

// note adds a line to the time line, unless it is of a kind that is repeated all the time.
func (a *Application) note(verb, line string) {
	if first, _, _ := strings.Cut(line, " "); !slices.Contains([]string{"ask", "valid", "ready", "unready"}, first) {
		a.m.c.history.Add(a.m.Name, verb+": "+line)
	}
}
