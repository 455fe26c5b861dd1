%% @doc Tests locks in the caller's process, and attempts, against a scripted steward.
-module(veche_lock_tests).

-export([all_test_/0]).

-include("veche_test.hrl").

-import(veche_fake, [send/1, expect/1, elect/3, quiet/0]).
-import(veche_trees, [started/1, reason/1, left/2]).

-spec all_test_() -> [tuple()].
all_test_() ->
    veche_trees:suite([
        fun function_runs_in_the_caller/0,
        fun loss_kills_the_caller_first/0,
        fun caller_is_killed_without_the_owner/0,
        fun caller_does_not_return_from_a_lost_lock/0,
        fun caller_that_has_left_is_spared/0,
        fun attempt_takes_only_a_free_lock/0,
        fun nested_call_fails_at_once/0,
        fun lock_does_not_give_way/0,
        fun locks_say_so/0
    ]).

%% Goal: a lock and work that runs once get no alerts, and a singleton keeps its own.
locks_say_so() ->
    ok = application:stop(veche),
    true = os:putenv("LOCKS", "1"),
    veche_fake:start_application(),
    true = os:unsetenv("LOCKS"),
    Child = veche_trees:child(a, fun veche_trees:obey/0),
    Once = veche:child_spec(#{name => work, child => Child, once => true}),
    veche_trees:tree(0, [veche:child_spec(job, Child), Once]),
    lists:foreach(fun veche_fake:expect/1, [[campaign, job], [campaign, work], [lock, work]]),
    Caller = spawn(fun() -> veche:with_lock(row, fun(_) -> ok end, infinity) end),
    lists:foreach(fun veche_fake:expect/1, [[campaign, row], [lock, row]]),
    quiet(),
    exit(Caller, kill),
    expect([withdraw, row]).

%% Goal: the function has the caller's dictionary, no message is left, and the node is not searched.
%% Method: return and throw, while a pass over the processes would hang.
function_runs_in_the_caller() ->
    erlang:suspend_process(whereis(veche_census)),
    lists:foreach(
        fun({Last, Expected}) ->
            {Caller, _, _} = holder(),
            Caller ! Last,
            left(job, 1),
            ?assertEqual({Caller, Expected, {messages, []}}, ?await({Caller, _, _}))
        end,
        [
            {fun() -> {get(key), process_info(self(), messages)} end, {ok, {own, {messages, []}}}},
            {fun() -> throw(up) end, {throw, up}}
        ]
    ),
    erlang:resume_process(whereis(veche_census)).

%% Goal: a caller that traps exits is dead before the release. Method: stop the term, and kill the lock's processes.
loss_kills_the_caller_first() ->
    lists:foreach(
        fun(End) ->
            {Caller, Keeper, Agent} = holder(),
            End(Keeper, Agent),
            left(job, 1),
            ?assertNot(is_process_alive(Caller)),
            ?assertEqual(killed, reason(Caller)),
            veche_sweep:await([Agent])
        end,
        [
            fun(_, _) -> send([stop, job, 1, lapsed]) end,
            fun(Keeper, _) -> kill([Keeper]) end,
            fun(_, Agent) -> kill([Agent]) end,
            fun(Keeper, Agent) -> kill([Keeper, Agent]) end,
            fun(_, _) -> kill([element(2, veche:await(job, ?HANG))]) end,
            fun(_, _) -> application:stop(veche) end
        ]
    ).

%% Goal: the keeper or the agent alone kills the caller. Method: kill the other one with the port's owner.
caller_is_killed_without_the_owner() ->
    lists:foreach(
        fun(Other) ->
            {Caller, _, Agent} = Lock = holder(),
            kill([whereis(veche_steward), element(Other, Lock)]),
            ?assertEqual(killed, reason(Caller)),
            veche_sweep:await([Agent]),
            veche_fake:accept()
        end,
        [2, 3]
    ).

%% Goal: a caller does not go on after a loss that the keeper has not seen yet. Method: suspend the keeper.
caller_does_not_return_from_a_lost_lock() ->
    {Caller, Keeper, _} = holder(),
    ok = sys:suspend(Keeper),
    send([stop, job, 1, deleted]),
    quiet(),
    Caller ! fun() -> ok end,
    ?assertEqual(killed, reason(Caller)),
    ok = sys:resume(Keeper).

%% Goal: a stop that the keeper sees after the function's return kills nothing. Method: suspend the keeper until then.
caller_that_has_left_is_spared() ->
    {Caller, Keeper, _} = holder(),
    {ok, StandIn} = veche:await(job, ?HANG),
    ok = sys:suspend(Keeper),
    send([stop, job, 1, lapsed]),
    quiet(),
    Caller ! fun() -> 5 end,
    veche_sweep:await([StandIn]),
    ok = sys:resume(Keeper),
    left(job, 1),
    ?assertEqual({Caller, {ok, 5}, {messages, []}}, ?await({Caller, _, _})).

%% Goal: a timeout of 0 waits for the steward's answer, and for no holder. Method: give each answer to both calls.
attempt_takes_only_a_free_lock() ->
    Asked = fun() ->
        expect([campaign, job]),
        [<<"try">>, N, <<"job">>] = veche_fake:next(),
        N
    end,
    Free = fun(_) -> elect(job, 1, ?HOUR), left(job, 1) end,
    Cases = fun(Busy) -> [
        {Free, {ok, 1}},
        {fun(N) -> send([busy, N]), expect([withdraw, job]) end, {error, Busy}},
        {fun(N) -> send([error, <<"unknown line">>, 'try', N]), expect([withdraw, job]) end, {error, timeout}},
        {fun(_) -> agent() ! late, expect([withdraw, job]) end, {error, timeout}},
        {fun(_) -> gen_tcp:close(get(steward)), veche_fake:accept(), Free(Asked()) end, {ok, 1}}
    ] end,
    quiet(),
    [
        begin
            Caller = caller(fun() -> veche:Lock(job, fun veche:token/1, 0) end),
            N = Asked(),
            ?assertEqual({error, Busy}, veche:Lock(job, fun() -> ok end, 0)),
            Answer(N),
            ?assertEqual({Caller, Expected, {messages, []}}, ?await({Caller, _, _}))
        end
     || {Lock, Busy} <- [{with_lock, timeout}, {trans, busy}], {Answer, Expected} <- Cases(Busy)
    ].

%% Goal: a holder does not wait for itself, and can lock again later. Method: nest each call in each, and throw.
nested_call_fails_at_once() ->
    Nest = fun() -> throw([veche:Inner("job", fun() -> ok end, infinity) || Inner <- [trans, with_lock]]) end,
    Outers = [trans, trans, with_lock],
    Caller = caller(fun() -> [try veche:Outer(job, Nest, infinity) catch Errors -> Errors end || Outer <- Outers] end),
    lists:foreach(fun(_) -> expect([campaign, job]), elect(job, 1, ?HOUR), left(job, 1) end, Outers),
    Expected = [[{error, deadlock}, {error, timeout}] || _ <- Outers],
    ?assertEqual({Caller, Expected, {messages, []}}, ?await({Caller, _, _})).

%% Goal: a rank among the steward's flags kills no holder. Method: the steward asks it to give way.
lock_does_not_give_way() ->
    {Caller, Keeper, _} = holder(),
    send([yield, job, 1]),
    quiet(),
    _ = sys:get_state(Keeper),
    Caller ! fun() -> 5 end,
    ?await({Caller, {ok, 5}, _}).

%% Returns a process that has the lock, with its keeper and agent. It returns from the function that it is sent.
holder() ->
    Test = self(),
    Hold = fun() ->
        Test ! {started, holder, self()},
        receive
            Last when is_function(Last) -> Last()
        end
    end,
    Caller = caller(fun() -> veche:trans(job, Hold, infinity) end),
    expect([campaign, job]),
    elect(job, 1, ?HOUR),
    Caller = started(holder),
    {Caller, element(2, veche_registry:lookup(<<"job">>)), agent()}.

agent() ->
    #{<<"job">> := [{Agent, _}]} = sys:get_state(veche_turns),
    Agent.

caller(Call) ->
    Test = self(),
    spawn(fun() ->
        process_flag(trap_exit, true),
        put(key, own),
        Result = try Call() catch Class:Reason -> {Class, Reason} end,
        Test ! {self(), Result, process_info(self(), messages)}
    end).

%% None of the processes sees the end of another.
kill(Pids) ->
    lists:foreach(fun erlang:suspend_process/1, Pids),
    lists:foreach(fun(Pid) -> exit(Pid, kill) end, Pids).
