package whole

import (
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"
)

// tenancies checks that leases or sessions never end early. Each owns a key or a node, by which others see that it lasts.
type tenancies struct {
	*run
	kind string

	mu       sync.Mutex               // guards: the rest
	promised map[string]time.Duration // until when each may be relied on
	gone     map[string]time.Duration // when each was first known to have ended
}

func (r *run) newTenancies(kind string) *tenancies {
	return &tenancies{run: r, kind: kind, promised: map[string]time.Duration{}, gone: map[string]time.Duration{}}
}

// promise records what the holder was told, once its key or node exists.
func (t *tenancies) promise(name string, until time.Duration) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.promised[name] = max(t.promised[name], until)
	t.check(name)
}

// ended records that a server has shown the end of one.
func (t *tenancies) ended(name string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.gone[name] == 0 {
		t.gone[name] = t.now()
		t.saw("the end of a " + t.kind)
		t.check(name)
	}
}

func (t *tenancies) check(name string) {
	if gone := t.gone[name]; gone != 0 && gone < t.promised[name] {
		t.violated("the %s %s was gone at %v, but is promised until %v", t.kind, name, gone, t.promised[name])
	}
}

// survey calls a linearizable list, and records the end of those that it lacks. It returns an error unless all but own have ended.
func (t *tenancies) survey(own string, list func() ([]string, error)) error {
	t.mu.Lock()
	known := slices.Collect(maps.Keys(t.promised))
	t.mu.Unlock()
	found, err := list()
	if err != nil {
		return err
	}
	for _, name := range known {
		if !slices.Contains(found, name) {
			t.ended(name)
		} else if name != own {
			err = fmt.Errorf("the %s %s has not ended", t.kind, name)
		}
	}
	return err
}
