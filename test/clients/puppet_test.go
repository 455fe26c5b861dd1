//go:build system || clients

package clients

import (
	"bufio"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"iter"
	"os"
	"os/exec"
	"strconv"
	"sync"
	"time"

	"veche/elect"
	"veche/internal/rules/election"
)

// settingsVariable has the settings of a puppet in Go or Python, as JSON.
const settingsVariable = "PUPPET_SETTINGS"

// puppet drives package elect as doc.go describes.
type puppet struct {
	steward *elect.Steward

	mu    sync.Mutex        // guards: jobs, and the standard output
	stops map[string]func() // by the command that calls them
	jobs  map[string]job    // the latest of each election
}

type job struct {
	term   elect.Term
	finish chan struct{}
}

func runPuppet() {
	p := &puppet{stops: map[string]func(){}, jobs: map[string]job{}}
	cfg := elect.Config{Overdue: func() {}} // transcripts let jobs outlast their terms
	err := json.Unmarshal([]byte(cmp.Or(os.Getenv(settingsVariable), "{}")), &cfg)
	if err == nil {
		p.steward, err = elect.Start(cfg)
	}
	if err != nil {
		p.print("fatal", err.Error())
		return
	}
	p.print("ready")
	for input := bufio.NewReader(os.Stdin); ; {
		line, err := input.ReadBytes('\n')
		if err != nil {
			return
		}
		words, _ := election.Words(line)
		if words[0] == "close" {
			go p.close(words[1:])
		} else {
			p.command(words[0], words[1], words[2:])
		}
	}
}

func (p *puppet) print(words ...string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	_, _ = os.Stdout.Write(election.AppendLine(nil, words...))
}

func (p *puppet) command(verb, name string, args []string) {
	p.mu.Lock()
	j := p.jobs[name]
	p.mu.Unlock()
	var options []elect.Option
	if len(args) > 0 {
		options = append(options, elect.WithValue(args[0]))
	}
	switch verb {
	case "lead":
		p.start("withdraw", name, func(ctx context.Context) error {
			return p.steward.Lead(ctx, name, p.job(name), options...)
		})
	case "also":
		p.start(verb, name, func(ctx context.Context) error { return p.steward.Lead(ctx, name, p.job(name)) })
	case "lock":
		p.start("withdraw", name, func(ctx context.Context) error { return p.steward.Lock(ctx, name, p.job(name)) })
	case "once":
		p.start("withdraw", name, func(ctx context.Context) error { return p.steward.Once(ctx, name, p.job(name)) })
	case "join":
		p.start("withdraw", name, func(ctx context.Context) error { return p.join(ctx, name, options) })
	case "observe":
		p.start("unobserve", name, func(ctx context.Context) error { return p.observe(ctx, name, len(args) > 0) })
	case "follow":
		p.start("unfollow", name, func(ctx context.Context) error { return p.follow(ctx, name, len(args) > 0) })
	case "finish":
		close(j.finish)
	case "run":
		if cmd := exec.Command("sleep", "600"); j.term.Start(cmd) == nil {
			go func() { _ = cmd.Wait() }() // it is killed
		}
	case "valid":
		p.print("valid", name, strconv.FormatBool(j.term.Valid()))
	case "deployed":
		p.print("deployed", name, strconv.FormatBool(p.steward.Deployed()))
	case "ready":
		go p.ready(name, args)
	case "history":
		go p.history(name, cmp.Or(args...))
	case "put":
		go func() {
			outcomes := map[error]string{nil: "ok", elect.ErrDeposed: "deposed", elect.ErrUnknown: "unknown"}
			outcome, ok := outcomes[p.steward.PutIn(context.Background(), j.term, args[0], args[1])]
			if !ok {
				outcome = "error"
			}
			p.print("put", name, outcome)
		}()
	default:
		p.stops[verb+" "+name]()
	}
}

// within returns a context that ends after the given milliseconds, or else after an hour.
func within(ms []string) (context.Context, context.CancelFunc) {
	limit, _ := time.ParseDuration(append(ms, "3600000")[0] + "ms")
	return context.WithTimeout(context.Background(), limit)
}

func (p *puppet) close(ms []string) {
	ctx, cancel := within(ms)
	defer cancel()
	if p.steward.Close(ctx) == nil || len(ms) > 0 {
		p.print("closed")
	}
}

func (p *puppet) ready(label string, ms []string) {
	ctx, cancel := within(ms)
	defer cancel()
	if err := p.steward.Ready(ctx); err != nil {
		p.print("readiness", label, "no", err.Error())
	} else {
		p.print("readiness", label, "yes")
	}
}

func (p *puppet) history(label, name string) {
	terms, err := p.steward.History(context.Background(), name)
	event := []string{"terms", label}
	if errors.As(err, new(elect.StewardError)) {
		event = []string{"refused", label, err.Error()}
	} else if errors.As(err, new(elect.UnreadyError)) {
		event[0] = "unanswered"
	}
	ms := func(t time.Time) string { return strconv.FormatInt(max(0, t.UnixMilli()), 10) }
	for _, t := range terms {
		token := strconv.FormatUint(t.Token, 10)
		event = append(event, t.Election, t.Master, token, ms(t.Since), ms(t.Until), t.Reason, t.Detail)
	}
	p.print(event...)
}

// start runs call until the command stop names it.
func (p *puppet) start(stop, name string, call func(context.Context) error) {
	ctx, cancel := context.WithCancel(context.Background())
	p.stops[stop+" "+name] = cancel
	go func() {
		if err := call(ctx); err != nil && ctx.Err() == nil && err != elect.ErrDeposed && !errors.Is(err, elect.ErrClosed) {
			p.print("failed", name, err.Error())
		}
	}()
}

func (p *puppet) job(name string) func(context.Context, elect.Term) error {
	return func(ctx context.Context, t elect.Term) error {
		j, token := job{t, make(chan struct{})}, strconv.FormatUint(t.Token(), 10)
		p.mu.Lock()
		p.jobs[name] = j
		p.mu.Unlock()
		p.print("started", name, token)
		<-ctx.Done()
		p.print("ended", name, token)
		<-j.finish
		return nil
	}
}

func (p *puppet) join(ctx context.Context, name string, options []elect.Option) error {
	leave, err := p.steward.Join(ctx, name, options...)
	if err == nil {
		p.print("joined", name)
		context.AfterFunc(ctx, leave)
	}
	return err
}

func (p *puppet) observe(ctx context.Context, name string, views bool) error {
	return show(p, name, choose(views, p.steward.ObserveViews(ctx, name), p.steward.Observe(ctx, name)), func(queue []elect.Member) []string {
		event := []string{"members", name}
		for _, m := range queue {
			event = append(event, strconv.FormatUint(m.Token, 10), m.Value)
		}
		return event
	})
}

func (p *puppet) follow(ctx context.Context, key string, views bool) error {
	return show(p, key, choose(views, p.steward.FollowViews(ctx, key), p.steward.Follow(ctx, key)), func(value elect.Value) []string {
		if value.Exists {
			return []string{"value", key, value.Text}
		}
		return []string{"value", key}
	})
}

// choose returns views if they are wanted, and otherwise states as current views.
func choose[T any](wanted bool, views iter.Seq2[elect.View[T], error], states iter.Seq2[T, error]) iter.Seq2[elect.View[T], error] {
	if wanted {
		return views
	}
	return func(yield func(elect.View[T], error) bool) {
		states(func(state T, err error) bool { return yield(elect.View[T]{State: state, Current: true}, err) })
	}
}

// show prints an event for each view.
func show[T any](p *puppet, name string, views iter.Seq2[elect.View[T], error], event func(T) []string) error {
	for v, err := range views {
		switch {
		case err != nil:
			return err
		case v.Current:
			p.print(event(v.State)...)
		default:
			p.print("stale", name)
		}
	}
	return nil
}
