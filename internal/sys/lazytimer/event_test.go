package lazytimer

import "testing"

func TestEvent_WakesAtTheNextOccurrenceOnly(t *testing.T) {
	closed := func(c <-chan struct{}) bool {
		select {
		case <-c:
			return true
		default:
			return false
		}
	}
	var e Event
	e.Occur()
	first, second := e.Next(), e.Next()
	if closed(first) {
		t.Error("an earlier occurrence has woken it")
	}
	if e.Occur(); !closed(first) || !closed(second) || closed(e.Next()) {
		t.Errorf("woken: %v and %v, and a later one: %v", closed(first), closed(second), closed(e.Next()))
	}
}
