%% @doc Tests jobs whose processes are inside a dirty NIF. A large write to a named pipe is one. It has begun
%% once a byte can be read, and lasts until the pipe is closed.
-module(veche_native_tests).

-export([all_test_/0, log/2]).

-include("veche_test.hrl").

-import(veche_fake, [send/1, expect/1, elect/3, quiet/0]).
-import(veche_trees, [candidate/1, child/2, run/3, started/1]).

-spec all_test_() -> [tuple()].
all_test_() ->
    veche_trees:suite([
        fun release_waits_for_a_killed_call/0,
        fun wait_ends_after_the_deadline/0,
        fun yield_leaves_a_call_the_shutdown_value/0,
        fun other_calls_delay_nothing/0
    ]).

%% The call is made by a child that the signal shutdown ends, and by a process that the sweep kills.
release_waits_for_a_killed_call() ->
    Test = self(),
    Direct = fun(Pipe) ->
        process_flag(trap_exit, false),
        Test ! {started, caller, self()},
        write(Pipe)
    end,
    Stray = fun(Pipe) ->
        Test ! {started, caller, spawn(fun() -> write(Pipe) end)},
        veche_trees:obey()
    end,
    candidate(child(a, fun() -> receive {Body, Pipe} -> Body(Pipe) end end)),
    Round = fun({Token, Body}) ->
        with_pipe(fun(Pipe) ->
            {Child, _} = run(job, Token, a),
            Child ! {Body, Pipe},
            Caller = in_call(started(caller), Pipe),
            send([stop, job, Token, lapsed]),
            ?await(#{event := native_call, name := job, token := Token}),
            ?assertNot(lists:member(Caller, processes())),
            quiet()
        end),
        expect([done, job, Token])
    end,
    logged(fun() -> lists:foreach(Round, [{1, Direct}, {2, Stray}]) end).

%% The child traps exits, so the keeper kills it at the deadline.
wait_ends_after_the_deadline() ->
    with_pipe(fun(Pipe) ->
        candidate(child(a, fun() -> write(Pipe) end)),
        logged(fun() ->
            elect(job, 1, 3000),
            in_call(started(a), Pipe),
            expect([stopping, job, 1]),
            expect([done, job, 1]),
            ?await(#{event := native_call, name := job, token := 1})
        end)
    end).

%% The call outlasts the promise that the term had when the child was ended.
yield_leaves_a_call_the_shutdown_value() ->
    logged(fun() ->
        with_pipe(fun(Pipe) ->
            candidate(child(a, fun() -> process_flag(trap_exit, false), write(Pipe) end)),
            elect(job, 1, 5000),
            in_call(started(a), Pipe),
            send([yield, job, 1]),
            ?await(#{event := native_call}),
            veche_fake:promise(?HOUR),
            timer:sleep(5200),
            quiet()
        end),
        expect([done, job, 1])
    end).

%% Of two processes outside the job, one is killed during the term, and one lives. A wait would last for an hour.
other_calls_delay_nothing() ->
    candidate(child(a, fun veche_trees:obey/0)),
    run(job, 1, a),
    with_pipe(fun(First) ->
        exit(in_call(spawn(fun() -> write(First) end), First), kill),
        with_pipe(fun(Second) ->
            in_call(spawn(fun() -> write(Second) end), Second),
            send([stop, job, 1, lapsed]),
            expect([done, job, 1])
        end)
    end).

%% Passes the reports to the test. The other handler is silenced, since its writes to a file are dirty calls too.
logged(Test) ->
    {ok, #{level := Level}} = logger:get_handler_config(default),
    ok = logger:set_handler_config(default, level, none),
    _ = logger_std_h:filesync(default),
    ok = logger:add_handler(?MODULE, ?MODULE, #{config => self()}),
    try
        Test()
    after
        ok = logger:remove_handler(?MODULE),
        ok = logger:set_handler_config(default, level, Level)
    end.

%% To open both ends of a pipe never blocks.
with_pipe(Test) ->
    Name = lists:concat(["pipe-", os:getpid(), "-", erlang:unique_integer([positive])]),
    Path = filename:join(os:getenv("TMPDIR", "/tmp"), Name),
    true = os:putenv("PIPE", Path),
    "" = os:cmd("mkfifo \"$PIPE\""),
    {ok, Reader} = file:open(Path, [raw, read, write]),
    try
        Test({Path, Reader})
    after
        ok = file:close(Reader),
        ok = file:delete(Path)
    end.

write({Path, _Reader}) ->
    {ok, File} = file:open(Path, [raw, append]),
    file:write(File, <<0:(8 bsl 22)>>).

in_call(Pid, {_Path, Reader}) ->
    {ok, _} = file:read(Reader, 1),
    Pid.

log(#{msg := {report, Report}}, #{config := Test}) -> Test ! Report;
log(_Event, _Config) -> ok.
