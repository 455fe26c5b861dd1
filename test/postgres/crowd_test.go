//go:build postgres

package postgres

import (
	"context"
	"encoding/json"
	"fmt"
	"strconv"
	"strings"
	"testing"
	"time"

	"veche/internal/dev/pgserver"
	"veche/internal/dev/testenv"
)

// Goal: at rest, 50 candidates hold at most five connections, open no further ones, and write about one row a second.
// Method: count at the server, in a period without a change of the leader. It runs beside no other test.
func TestCrowd_CostsLittleAtRest(t *testing.T) {
	testenv.Long(t)
	const candidates, period = 50, 10 * time.Second
	g := newTeam(t, pgserver.For(t, "autovacuum=off", "log_connections=on"))
	g.startThree("--witness-timeout=12s", "--ttl=5s")
	for len(g.Members) < candidates {
		g.start(g.add(fmt.Sprint("m", len(g.Members))), "--witness-timeout=12s", "--ttl=5s")
	}
	g.Await(func(context.Context) error {
		var elections []struct{ Queue []any }
		_, text := g.ask(g.Members[0], g.row("secret"), "elections", "-o", "json")
		err := json.Unmarshal([]byte(text), &elections)
		if err != nil || len(elections) != 1 || len(elections[0].Queue) != candidates {
			return fmt.Errorf("not all are in the queue: %s", text)
		}
		return nil
	})
	number := func(query string) int {
		n, err := strconv.Atoi(g.sql(query))
		testenv.Check(t, err)
		return n
	}
	logins := func() int { return strings.Count(g.db.Log(), "connection authorized: user=app") }
	const transactions = "select txid_snapshot_xmax(txid_current_snapshot())" // only those that write have a number
	g.Await(func(context.Context) error {
		began, opened, written, held := time.Now(), logins(), number(transactions), 0
		for time.Since(began) < period {
			held = max(held, number("select count(*) from pg_stat_activity where usename = 'app'"))
			<-time.After(period / 20)
		}
		opened = logins() - opened
		rate := float64(number(transactions)-written) / time.Since(began).Seconds()
		result := fmt.Errorf("%d connections held, %d opened, %.2f writes a second", held, opened, rate)
		if t.Log(result); held > 5 || opened > 0 || rate < 0.5 || rate > 1.3 {
			return result
		}
		return nil
	})
	g.masterAfter(term{})
}
