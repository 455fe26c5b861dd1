%% @doc Tests jobs whose processes are inside a dirty NIF. A large write to a named pipe is one. It has begun
%% once a byte can be read, and lasts until the pipe is closed.
-module(veche_native_tests).

-export([all_test_/0, log/2]).

-include("veche_test.hrl").

-import(veche_fake, [send/1, expect/1, elect/3, quiet/0]).
-import(veche_trees, [candidate/1, child/2, run/3, started/1, reason/1, until/1]).

-spec all_test_() -> [tuple()].
all_test_() ->
    veche_trees:suite([
        fun release_waits_for_a_killed_call/0,
        fun wait_ends_after_the_deadline/0,
        fun other_calls_delay_nothing/0
    ]).

%% The child's exit kills a linked process, so the keeper never sees that one alive. That happens after
%% the keeper's first count, for which it has a linked process.
release_waits_for_a_killed_call() ->
    with_pipe(fun(Pipe) ->
        candidate(writer(Pipe)),
        {Child, _} = run(job, 1, a),
        {group_leader, Keeper} = process_info(Child, group_leader),
        Caller = in_call(started(caller), Pipe),
        until(fun() -> process_info(Keeper, links) =:= {links, []} end),
        send([stop, job, 1, lapsed]),
        ?assertEqual(shutdown, reason(Caller)),
        ?assertNot(lists:member(Caller, processes())),
        until(fun() -> process_info(Keeper, current_function) =:= {current_function, {timer, sleep, 1}} end),
        quiet()
    end),
    expect([done, job, 1]).

wait_ends_after_the_deadline() ->
    with_pipe(fun(Pipe) ->
        ok = logger:add_handler(?MODULE, ?MODULE, #{level => error, config => self()}),
        candidate(writer(Pipe)),
        elect(job, 1, 3000),
        in_call(started(caller), Pipe),
        expect([stopping, job, 1]),
        expect([done, job, 1]),
        ?await(#{event := native_call, name := job, token := 1}),
        ok = logger:remove_handler(?MODULE)
    end).

%% One process was killed before the term, and another one lives. A wait would last for an hour.
other_calls_delay_nothing() ->
    with_pipe(fun(First) ->
        exit(in_call(spawn(fun() -> write(First) end), First), kill),
        until(fun() -> veche_native:count() =:= 1 end),
        candidate(child(a, fun veche_trees:obey/0)),
        run(job, 1, a),
        with_pipe(fun(Second) ->
            in_call(spawn(fun() -> write(Second) end), Second),
            send([stop, job, 1, lapsed]),
            expect([done, job, 1])
        end)
    end).

%% To open both ends of a pipe never blocks.
with_pipe(Test) ->
    Name = lists:concat(["pipe-", os:getpid(), "-", erlang:unique_integer([positive])]),
    Path = filename:join(os:getenv("TMPDIR", "/tmp"), Name),
    true = os:putenv("PIPE", Path),
    "" = os:cmd("mkfifo \"$PIPE\""),
    {ok, Reader} = file:open(Path, [raw, read, write]),
    Before = veche_native:count(),
    try
        Test({Path, Reader})
    after
        ok = file:close(Reader),
        ok = file:delete(Path),
        until(fun() -> veche_native:count() =< Before end)
    end.

writer(Pipe) ->
    Test = self(),
    child(a, fun() ->
        Test ! {started, caller, spawn_link(fun() -> write(Pipe) end)},
        veche_trees:obey()
    end).

write({Path, _Reader}) ->
    {ok, File} = file:open(Path, [raw, append]),
    file:write(File, <<0:(8 bsl 22)>>).

in_call(Pid, {_Path, Reader}) ->
    {ok, _} = file:read(Reader, 1),
    Pid.

log(#{msg := {report, Report}}, #{config := Test}) -> Test ! Report;
log(_Event, _Config) -> ok.
