-module(demo).
-export([start/2, stop/1, init/1, job/0]).
start(_, _) -> supervisor:start_link(demo, []).
stop(_) -> ok.
init([]) -> {ok, {#{}, [veche:child_spec(job, #{id => job, start => {demo, job, []}})]}}.
job() -> io:format("a is the master~n"), init:stop(), gen_event:start_link().
