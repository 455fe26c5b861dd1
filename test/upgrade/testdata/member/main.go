// Runs one member, with the library of the last release or of this tree. It answers each line of its input with one
// line, and closes the member when the input ends.
package main

import (
	"bufio"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"log"
	"os"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"veche"
)

// ledger is a DiskStateMachine in one file, which has the first word of each command.
type ledger struct {
	Words []string
	At    veche.Position

	path  string
	dieIn atomic.Int64 // commands, the last of which ends the process before it is stored
}

func (l *ledger) add(e veche.Entry) string {
	if l.dieIn.Add(-1) == 0 {
		os.Exit(3)
	}
	word, _, _ := strings.Cut(string(e.Data), " ")
	l.Words, l.At.Index = append(l.Words, word), e.Index
	return word
}

// save does not sync, since only the process dies.
func (l *ledger) save() error {
	b, err := json.Marshal(l)
	return cmp.Or(err, os.WriteFile(l.path+".new", b, 0o600), os.Rename(l.path+".new", l.path))
}

func (l *ledger) Apply(e veche.Entry) (any, error)  { return l.add(e), l.save() }
func (l *ledger) Applied() (veche.Position, error)  { return l.At, nil }
func (l *ledger) SetApplied(p veche.Position) error { l.At = p; return l.save() }

func (l *ledger) Snapshot() func(io.Writer) error {
	words := l.Words
	return func(w io.Writer) error { return json.NewEncoder(w).Encode(words) }
}

func (l *ledger) Restore(r io.Reader) error {
	var words []string
	if err := json.NewDecoder(r).Decode(&words); err != nil {
		return err
	}
	l.Words = words
	return l.save()
}

// The arguments are the directory, the name, the peers as JSON, and the invitation.
func main() {
	var peers map[string]string
	l := &ledger{path: os.Args[1] + ".json"}
	if b, err := os.ReadFile(l.path); !errors.Is(err, fs.ErrNotExist) {
		check(err, json.Unmarshal(b, l))
	}
	check(json.Unmarshal([]byte(os.Args[3]), &peers))
	n, err := veche.Open(os.Args[1], os.Args[2], peers, l, veche.Config{Invitation: os.Args[4], MaxLogBytes: 32 << 20})
	check(err)
	var token atomic.Uint64 // of the running job
	go n.Lead(context.Background(), func(ctx context.Context, t veche.Term) error {
		token.Store(t.Token())
		<-ctx.Done()
		token.Store(0)
		return nil
	})
	for lines := bufio.NewScanner(os.Stdin); lines.Scan(); {
		ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
		answer, err := "", error(nil)
		switch words := strings.Fields(lines.Text()); words[0] {
		case "put":
			answer = put(ctx, n, words[1:])
		case "read":
			err = n.Read(ctx, func() { answer = strings.Join(l.Words, " ") })
		case "token":
			answer = fmt.Sprint(token.Load())
		case "transfer":
			err = n.Transfer(ctx, strings.Join(words[1:], ""))
		case "nonvoter":
			answer, err = addNonvoter(ctx, n, words[1], words[2])
		case "voters":
			for _, m := range n.Status().Members {
				answer += map[bool]string{true: m.Name}[m.Voter]
			}
		case "die":
			count, _ := strconv.Atoi(words[1])
			l.dieIn.Store(int64(count))
		}
		if cancel(); err != nil {
			answer = "error: " + err.Error()
		}
		fmt.Println(answer)
	}
	check(n.Close(context.Background()))
}

// put proposes words at once, and returns those that were acknowledged. They are padded, so that snapshots are taken.
func put(ctx context.Context, n *veche.Node, words []string) string {
	var all sync.WaitGroup
	for k, word := range words {
		all.Go(func() {
			if value, err := n.Propose(ctx, fmt.Appendf(nil, "%-8000s", word)); err != nil {
				words[k] = ""
			} else if value != word {
				log.Panicf("the result of %s is %v", word, value)
			}
		})
	}
	all.Wait()
	return strings.Join(words, " ")
}

func addNonvoter(ctx context.Context, n any, name, address string) (string, error) {
	if n, ok := n.(interface {
		AddNonvoter(context.Context, string, string) (string, error)
	}); ok {
		return n.AddNonvoter(ctx, name, address)
	}
	return "", errors.ErrUnsupported
}

func check(errs ...error) {
	if err := errors.Join(errs...); err != nil {
		log.Panic(err)
	}
}
