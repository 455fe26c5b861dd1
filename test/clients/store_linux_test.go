//go:build clients

package clients

import (
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"strings"
	"syscall"
	"testing"

	"veche/elect"
	"veche/internal/dev/child"
	"veche/internal/dev/pgserver"
	"veche/internal/dev/testenv"
)

// startStore returns a real PostgreSQL in the place of a service.
func startStore(t *testing.T) service {
	db := pgserver.For(t)
	return service{program: testenv.Veche(t), endpoint: db.URL(), sql: db.SQL}
}

// The tests of the calls of package elect pass on a store.
func TestStore_Go(t *testing.T) {
	t.Parallel()
	s := startStore(t)
	for name, test := range map[string]func(*testing.T){
		"wrong calls": s.wrongCalls, "succession": s.succession, "panic": s.panickingJob,
		"many elections": s.manyElections, "deleted key": s.deletedKey, "close gives up": s.closeGivesUp,
		"close with an ended context": s.closeWithEndedContext, "order": s.lockOrder, "unused place": s.unusedPlace,
		"close with waiters": s.closeWithWaiters, "asking again": s.askingAgain, "stress": s.lockStress,
		"status": s.status, "ranks": s.ranks, "try": s.tryLead, "once": s.once, "wrong ranks": s.wrongRanks,
	} {
		t.Run(name, test)
	}
	a := s.start(t, elect.Config{})
	must(t, a.Close(t.Context()))
	if text := fmt.Sprintf("%+v %#[1]v", a); strings.Contains(text, pgserver.Password) {
		t.Errorf("a Steward prints its password: %s", text)
	}
}

// The own tests of the Python package pass on a store, and so does its page on gunicorn.
func TestStore_Python(t *testing.T) {
	t.Parallel()
	p := newProjectOn(t, startStore(t))
	for _, name := range []string{"steward", "locks", "local", "fork", "popen", "jobs", "threads", "gevent"} {
		t.Run(name, func(t *testing.T) {
			p.run(t, `ENDPOINT="$2" PEER="$3" CLIENT="$4" timeout 5m python3 "$1"`,
				absolute(t, pythonPackage+"/tests/test_"+name+".py"), p.endpoint, testenv.FreeAddr(t), testenv.FreeAddr(t))
		})
	}
	t.Run("gunicorn", func(t *testing.T) {
		p.service, p.ttl = startStore(t), (10 * hang).String()
		s := site{machines: 2, flags: "--preload"}
		s.start(t, p)
		s.lockInEachWorker(t)
		s.killMaster(t)
		s.reload(t)
		s.check(t)
	})
}

// The tests of the calls of the Erlang application pass on a store.
func TestStore_Erlang(t *testing.T) {
	t.Parallel()
	ebin := compileProbe(t, erlangApp)
	for name, test := range map[string]func(erlangNodes){
		"giving way": erlangNodes.giveWay, "once": erlangNodes.runOnce, "locks": erlangNodes.lock,
		"other nodes": erlangNodes.fenceRemoteWork, "keys and groups": erlangNodes.useKeysAndGroups,
		"many terms": erlangNodes.leadMany,
	} {
		t.Run(name, func(t *testing.T) {
			s := startStore(t)
			test(erlangNodes{newErlangProject(t), ebin, s.erlangSetting()})
		})
	}
	for name, test := range map[string]func(service, *testing.T){
		"via": service.viaIsLocal, "frozen master": service.frozenMaster, "ranks": service.priorityAndSpread,
		"every end": service.everyEnd,
	} {
		t.Run(name, func(t *testing.T) { test(startStore(t), t) })
	}
	t.Run("status while down", func(t *testing.T) {
		n := newErlangProject(t).node("a", ebin, `{store, "postgres://app@`+testenv.FreeAddr(t)+`/app"}`)
		n.until(`string:find(map_get(why, veche:status()), "connection refused") =/= nomatch`)
	})
}

func (e erlangNodes) useKeysAndGroups() {
	n := e.start("a", 300000)
	n.is(`veche:with_lock(job, fun(T) -> veche:put(T, "job.done", <<0, 255>>) end, infinity)`, "{ok,ok}")
	n.is(`veche:follow("job.done"), receive {veche, _, {value, V}} -> V end`, "<<0,255>>")
	n.is(`ok = veche:forget(job), receive {veche, "job.done", Gone} -> Gone end`, "{value,undefined}")
	n.is(`veche:join(group, here), is_integer(J = receive {veche, group, {joined, Token}} -> Token end)`, "true")
	n.until(`veche:leader(group) =:= {ok, {J, <<"here">>}}`)
}

// Goal: the file for FastAPI works as it is written. Method: stop the master, and see the next one read its state.
func TestStore_FastAPI(t *testing.T) {
	t.Parallel()
	s, dir := startStore(t), t.TempDir()
	app := testenv.CodeBlocks(t, pythonPackage+"/README.md#fastapi", "python", 1)[0]
	must(t, os.WriteFile(dir+"/app.py", []byte(app), 0o600))
	start := func(address string) *child.Process {
		host, port, _ := strings.Cut(address, ":")
		cmd := exec.Command(python, "-m", "uvicorn", "app:app", "--host", host, "--port", port)
		cmd.Dir, cmd.Env = dir, append(os.Environ(), "PYTHONDONTWRITEBYTECODE=1", "DATABASE_URL="+s.endpoint,
			"PYTHONPATH="+absolute(t, pythonPackage+"/src"), "VECHE_PROGRAM="+s.program)
		p := child.Start(t, cmd)
		p.Log.Await("Uvicorn running")
		return p
	}
	first, address := start(testenv.FreeAddr(t)), testenv.FreeAddr(t)
	first.Out.Await("is the master after 0 rounds")
	second := start(address)
	answer, err := http.Post("http://"+address+"/invoices/7", "", nil)
	must(t, err)
	if answer.Body.Close(); answer.StatusCode != http.StatusOK {
		t.Errorf("the request gets %s", answer.Status)
	}
	first.Signal(syscall.SIGTERM)
	if line := second.Out.Await("is the master after"); strings.Contains(line, "after 0 rounds") {
		t.Errorf("the next master says: %s", line)
	}
	if first.Exit(); strings.Contains(first.Log.String(), "Traceback") {
		t.Error("the shutdown has raised an exception")
	}
}
