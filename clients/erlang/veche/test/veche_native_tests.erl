%% @doc Tests jobs whose processes are inside a dirty NIF. The opening of a named pipe is one, and lasts until
%% the pipe has a writer.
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

%% The child's exit kills a linked process, so the keeper never sees that one alive.
release_waits_for_a_killed_call() ->
    with_pipe(fun(Pipe) ->
        candidate(opener(Pipe)),
        {Child, _} = run(job, 1, a),
        {group_leader, Keeper} = process_info(Child, group_leader),
        Caller = in_call(started(caller)),
        send([stop, job, 1, lapsed]),
        ?assertEqual(shutdown, reason(Caller)),
        ?assertNot(lists:member(Caller, processes())),
        until(fun() -> process_info(Keeper, current_function) =:= {current_function, {timer, sleep, 1}} end),
        quiet(),
        unblock(Pipe),
        expect([done, job, 1])
    end).

wait_ends_after_the_deadline() ->
    with_pipe(fun(Pipe) ->
        ok = logger:add_handler(?MODULE, ?MODULE, #{level => error, config => self()}),
        candidate(opener(Pipe)),
        elect(job, 1, 3000),
        in_call(started(caller)),
        expect([stopping, job, 1]),
        expect([done, job, 1]),
        ?await(#{event := native_call, name := job, token := 1}),
        ?assertEqual(1, veche_native:count()),
        ok = logger:remove_handler(?MODULE)
    end).

%% One process was killed before the term, and another one lives. A wait would last for an hour.
other_calls_delay_nothing() ->
    with_pipe(fun(Pipe) ->
        exit(in_call(spawn(fun() -> open(Pipe) end)), kill),
        until(fun() -> veche_native:count() =:= 1 end),
        candidate(child(a, fun veche_trees:obey/0)),
        run(job, 1, a),
        in_call(spawn(fun() -> open(Pipe) end)),
        send([stop, job, 1, lapsed]),
        expect([done, job, 1])
    end).

with_pipe(Test) ->
    Pipe = filename:join(os:getenv("TMPDIR", "/tmp"), "pipe-" ++ os:getpid()),
    true = os:putenv("PIPE", Pipe),
    "" = os:cmd("mkfifo \"$PIPE\""),
    try
        Test(Pipe)
    after
        unblock(Pipe),
        ok = file:delete(Pipe)
    end.

opener(Pipe) ->
    Test = self(),
    child(a, fun() ->
        Test ! {started, caller, spawn_link(fun() -> open(Pipe) end)},
        veche_trees:obey()
    end).

open(Pipe) -> file:open(Pipe, [raw, read]).

%% To open both ends never blocks.
unblock(Pipe) ->
    {ok, File} = file:open(Pipe, [raw, read, write]),
    until(fun() -> lists:nthtail(erlang:system_info(schedulers), erlang:statistics(active_tasks_all)) =:= [0, 0] end),
    ok = file:close(File).

in_call(Pid) ->
    Opening = [{status, running}, {current_function, {prim_file, open_nif, 2}}],
    until(fun() -> process_info(Pid, [status, current_function]) =:= Opening end),
    Pid.

log(#{msg := {report, Report}}, #{config := Test}) -> Test ! Report;
log(_Event, _Config) -> ok.
