package etcdapi

import (
	"testing"

	"veche/internal/service/listen"
)

// Goal: answers that have all seen room at the same moment do not push each other out, which would close
// their connection. Method: all reserve before the first is charged.
func TestTrack_LateAnswersWait(t *testing.T) {
	const answers, size = 50, 16 << 10
	memory := &listen.Memory{Answers: listen.Budget{Max: answers * size * 3 / 2}}
	front, conn := &Front{cfg: Config{Memory: memory}}, &listen.Conn{}
	var all []*usage
	for range answers {
		u := &usage{s: front, conn: conn}
		if all = append(all, u); !u.hasRoom(size) {
			t.Fatal("an answer has seen no room")
		}
	}
	var sent int64
	for _, u := range all {
		crowded := memory.Answers.Crowded()
		if tracked, waits := u.track(newAnswer(size)); waits != crowded {
			t.Fatalf("with %d bytes held, an answer waits: %v", memory.Answers.Bytes(), waits)
		} else if tracked != nil {
			sent++
		}
	}
	if unsent := conn.Unsent.Load(); sent == answers || unsent != sent {
		t.Errorf("%d answers were charged, and the connection counts %d", sent, unsent)
	}
	if tracked, _ := (&usage{s: front, conn: &listen.Conn{}}).track(newAnswer(size)); tracked == nil {
		t.Error("the first answer of another connection has to wait")
	}
}
