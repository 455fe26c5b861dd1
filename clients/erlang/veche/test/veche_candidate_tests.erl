%% @doc Tests the options of candidates, those that start at run time, and locks, against a scripted steward.
-module(veche_candidate_tests).

-export([all_test_/0]).

-include("veche_test.hrl").

-import(veche_fake, [send/1, expect/1, elect/3, quiet/0]).
-import(veche_trees, [tree/2, candidate/1, start_candidate/1, child/2, obey/0, linger/0, stubborn/0]).
-import(veche_trees, [run/3, started/1, reason/1, left/2, until/1]).

-spec all_test_() -> [tuple()].
all_test_() ->
    veche_trees:suite([
        fun any_term_is_a_name/0,
        fun rank_selects_the_line/0,
        fun crash_pause_replaces_the_restart/0,
        fun pausing_candidate_keeps_its_name/0,
        fun failed_start_pauses_after_a_loss/0,
        fun failed_start_is_a_crash_after_a_release/0,
        fun record_of_once_is_deleted/0,
        fun end_term_waits_for_the_job/0,
        fun status_needs_no_steward/0,
        fun call_waits_and_is_sent_once/0,
        fun confirmed_call_gets_a_moment/0,
        fun lock_is_taken_in_turn/0,
        fun lock_ends_in_every_way/0,
        fun lock_ends_with_the_term_around_it/0
    ]).

%% Goal: every call takes a tuple, and messages carry it. Method: use one as an election and as a group.
any_term_is_a_name() ->
    Key = <<"erlang:{shard,7}">>,
    tree(0, [veche:child_spec({shard, 7}, child(a, fun veche_trees:obey/0))]),
    expect([campaign, Key]),
    elect(Key, 1, ?HOUR),
    Child = started(a),
    ?assertEqual({ok, Child}, veche:await({shard, 7}, ?HANG)),
    ?assertEqual([Child, undefined], [veche:whereis_name({shard, N}) || N <- [7, 7.0]]),
    ok = veche:subscribe({shard, 7}),
    expect([observe, Key]),
    send([members, Key, 1, a]),
    ?await({veche, {shard, 7}, {members, [{1, <<"a">>}]}}),
    ok = veche:join(#{zone => 1}),
    expect([join, <<"erlang:#{zone=>1}">>]).

%% Goal: only a rank makes a candidate compete, and yielding is no crash. Method: combine settings and options.
rank_selects_the_line() ->
    lists:foreach(
        fun({Env, Options, Line}) ->
            application:set_env([{veche, [{K, maps:get(K, Env, undefined)} || K <- [priority, spread]]}]),
            Tree = tree(0, [veche:child_spec(Options#{name => job, child => child(a, fun veche_trees:obey/0)})]),
            expect(Line),
            run(job, 1, a),
            send([stop, job, 1, yielded]),
            expect([done, job, 1]),
            run(job, 2, a),
            ok = gen_server:stop(Tree),
            left(job, 2)
        end,
        [
            {#{}, #{spread => false}, [campaign, job]},
            {#{}, #{priority => 0}, [compete, job, 0, 0]},
            {#{}, #{spread => true, value => v}, [compete, job, 0, 1, v]},
            {#{priority => 3, spread => true}, #{}, [compete, job, 3, 1]},
            {#{priority => 3, spread => true}, #{priority => 5, spread => false}, [compete, job, 5, 0]},
            {#{priority => 3}, #{priority => nil}, [campaign, job]}
        ]
    ).

%% Goal: the supervisor sees only the exits that need no restart. Method: it tolerates no restart.
crash_pause_replaces_the_restart() ->
    application:set_env(veche, crash_pause, 1),
    Fails = #{id => a, start => {erlang, error, [boom]}},
    Tree = tree(0, [veche:child_spec(job, Fails)]),
    lists:foreach(fun crash/1, lists:seq(1, 20)),
    expect([campaign, job]),
    ok = gen_server:stop(Tree),
    expect([withdraw, job]),
    lists:foreach(
        fun({Restart, Reason}) ->
            Candidate = candidate((child(a, fun() -> exit(Reason) end))#{restart => Restart}),
            elect(job, 30, ?HOUR),
            left(job, 30),
            ?await({'EXIT', Candidate, Reason})
        end,
        [{transient, normal}, {transient, {shutdown, done}}, {temporary, boom}]
    ).

%% Goal: a pause is seen, and outlasts the steward. Method: pause for an hour, and replace the steward.
pausing_candidate_keeps_its_name() ->
    tree(0, [veche:child_spec(#{name => job, child => child(a, fun() -> exit(boom) end), crash_pause => ?HOUR})]),
    expect([campaign, job]),
    elect(job, 1, ?HOUR),
    left(job, 1),
    ?assertMatch({error, {already_started, _}}, start_candidate(child(b, fun veche_trees:obey/0))),
    ok = gen_tcp:close(get(steward)),
    veche_fake:accept(),
    quiet(),
    ?assertMatch(#{elections := [#{name := job, state := pausing, token := undefined}]}, veche:status(0)).

%% Goal: after a loss, a child that cannot start is tried until it can, and then crashes count as before.
%% Method: the supervisor tolerates no restart, and the loss is told only after the first start has failed.
failed_start_pauses_after_a_loss() ->
    {Test, Free} = {self(), atomics:new(1, [])},
    #{start := {M, F, A}} = child(a, fun veche_trees:obey/0),
    Start = fun() ->
        Test ! tried,
        1 = atomics:get(Free, 1),
        apply(M, F, A)
    end,
    Tree = tree(0, [veche:child_spec(job, #{id => a, start => {erlang, apply, [Start, []]}})]),
    expect([campaign, job]),
    send([vacant, job]),
    elect(job, 1, ?HOUR),
    ?await(tried),
    send([lost, job]),
    left(job, 1),
    expect([campaign, job]),
    send([vacant, job]),
    send([released, job]),
    elect(job, 2, ?HOUR),
    left(job, 2),
    atomics:put(Free, 1, 1),
    expect([campaign, job]),
    run(job, 3, a),
    atomics:put(Free, 1, 0),
    ok = veche:end_term(job),
    expect([done, job, 3]),
    elect(job, 4, ?HOUR),
    ?await({'EXIT', Tree, shutdown}).

%% Goal: without a loss, the supervisor sees a failed start. Method: the previous master has released its term.
failed_start_is_a_crash_after_a_release() ->
    Candidate = candidate(#{id => a, start => {erlang, error, [boom]}}),
    send([vacant, job]),
    send([released, job]),
    elect(job, 1, ?HOUR),
    ?await({'EXIT', Candidate, {failed_to_start_child, _}}).

%% Goal: forget/1 deletes the right key, and names a program that cannot. Method: answer in both ways.
record_of_once_is_deleted() ->
    Test = self(),
    Forget = fun(Answer) ->
        spawn(fun() -> Test ! {forgotten, veche:forget(job)} end),
        [<<"delete">>, N, <<"job.done">>] = veche_fake:next(),
        send(Answer ++ [N]),
        element(2, ?await({forgotten, _}))
    end,
    quiet(),
    ?assertEqual(ok, Forget([ok])),
    Refusal = Forget([error, denied, delete]),
    ?assertMatch({error, {refused, <<"denied">>}}, Refusal).

%% Goal: end_term returns after the last process. Method: the child lingers, and has spawned another.
end_term_waits_for_the_job() ->
    Test = self(),
    candidate(child(a, fun() -> Test ! {started, stray, spawn(fun veche_trees:stubborn/0)}, linger() end)),
    ?assertEqual({error, not_master}, veche:end_term(job)),
    {Child, _} = run(job, 1, a),
    Stray = started(stray),
    spawn(fun() -> Test ! {ended, veche:end_term(job), is_process_alive(Stray)} end),
    ?await({lingering, Child}),
    ?assertEqual({error, timeout}, veche:await(job, 10)),
    Child ! finish,
    ?assertEqual({ended, ok, false}, ?await({ended, _, _})),
    expect([done, job, 1]).

%% Goal: status always answers. Method: ask a steward that answers, a suspended owner, and no application.
status_needs_no_steward() ->
    Test = self(),
    tree(0, [veche:child_spec(Name, child(Name, fun veche_trees:obey/0)) || Name <- [job, other]]),
    [expect([campaign, Name]) || Name <- [job, other]],
    {Child, _} = run(job, 7, job),
    Elections = [
        #{name => job, state => master, token => 7, pid => Child},
        #{name => other, state => waiting, token => undefined, pid => undefined}
    ],
    spawn(fun() -> Test ! {status, veche:status(?HANG)} end),
    [<<"ready">>, N] = veche_fake:next(),
    send([ready, N]),
    ?assertEqual({status, #{ready => true, why => undefined, mode => unset, elections => Elections}}, ?await({status, _})),
    ok = sys:suspend(veche_steward),
    ?assertMatch(#{ready := false, why := <<"the steward has not", _/binary>>, elections := Elections}, veche:status(1)),
    ok = sys:resume(veche_steward),
    ok = application:stop(veche),
    ?assertMatch(#{ready := false, mode := undefined, elections := []}, veche:status()).

%% Goal: a call waits for a child, and is not repeated. Method: the child takes the request, and exits with
%% the reason that a missing process has. Its successor gets only the next request.
call_waits_and_is_sent_once() ->
    Serve = fun() ->
        receive
            {'$gen_call', _, die} -> exit(noproc);
            {'$gen_call', From, Request} -> gen_server:reply(From, {answer, Request}), obey()
        end
    end,
    Call = fun(Request) -> background(Request, fun() -> veche:call(job, Request, infinity) end) end,
    tree(1, [veche:child_spec(job, child(a, Serve))]),
    expect([campaign, job]),
    ?assertExit({no_master, {veche, call, [job, early, 1]}}, veche:call(job, early, 1)),
    Caller = Call(die),
    until(fun() -> process_info(Caller, current_function) =:= {current_function, {veche_directory, await, 2}} end),
    elect(job, 1, ?HOUR),
    ?assertMatch({die, {exit, {noproc, {veche, call, _}}}}, ?await({die, _})),
    left(job, 1),
    expect([campaign, job]),
    Call(next),
    elect(job, 2, ?HOUR),
    ?assertEqual({next, {answer, next}}, ?await({next, _})).

%% Goal: a request that is under way is not overtaken by the shutdown. Method: resign right after a confirmation.
confirmed_call_gets_a_moment() ->
    candidate(child(a, fun veche_trees:linger/0)),
    {Child, _} = run(job, 1, a),
    Before = veche_term:clock(),
    ?assertEqual(Child, veche_registry:called(<<"job">>)),
    ok = veche:resign(job),
    ?await({lingering, Child}),
    ?assert(veche_term:clock() - Before >= 25),
    ?assertEqual(undefined, veche_registry:called(<<"job">>)).

%% Goal: processes get the lock in their order, each in a term of its own. Method: four queue, of which one is killed.
lock_is_taken_in_turn() ->
    application:set_env(veche, spread, true),
    [_, Second, _, _] = [locker(Id, fun veche:token/1, infinity) || Id <- [1, 2, 3, 4]],
    exit(Second, kill),
    ?assertEqual({error, timeout}, veche:with_lock(job, fun() -> ok end, 1)),
    lists:foreach(
        fun(Id) ->
            expect([campaign, job]),
            elect(job, 10 + Id, ?HOUR),
            left(job, 10 + Id),
            ?assertEqual({Id, {ok, 10 + Id}}, ?await({Id, _}))
        end,
        [1, 3, 4]
    ),
    quiet().

%% Goal: however a lock ends, it is released with no process left. Method: time out, raise, lose it, and kill the caller.
lock_ends_in_every_way() ->
    Test = self(),
    ?assertEqual({error, timeout}, veche:with_lock(job, fun() -> ok end, 3000)),
    expect([campaign, job]),
    expect([withdraw, job]),
    Hold = fun(_) ->
        Test ! {started, stray, spawn(fun veche_trees:stubborn/0)},
        Test ! {started, job, self()},
        receive
            Last -> Last()
        end
    end,
    lists:foreach(
        fun({End, Expected}) ->
            Caller = locker(result, Hold, infinity),
            expect([campaign, job]),
            elect(job, 1, ?HOUR),
            [Stray, Job] = [started(stray), started(job)],
            End(Caller, Job),
            left(job, 1),
            ?assertNot(is_process_alive(Stray) orelse is_process_alive(Job)),
            Expected =:= none orelse ?assertEqual({result, Expected}, ?await({result, _}))
        end,
        [
            {fun(_, Job) -> Job ! fun() -> 5 end end, {ok, 5}},
            {fun(_, Job) -> Job ! fun() -> throw(up) end end, {throw, up}},
            {fun(_, Job) -> exit(Job, boom) end, {exit, boom}},
            {fun(_, _) -> send([stop, job, 1, lapsed]) end, {error, lost}},
            {fun(Caller, _) -> exit(Caller, kill) end, none}
        ]
    ),
    Candidate = candidate(child(a, fun veche_trees:obey/0)),
    ?assertEqual({error, {already_started, Candidate}}, veche:with_lock(job, fun() -> ok end, ?HANG)).

%% Goal: the function of a lock that a job has taken counts as part of the job. Method: suspend the lock's
%% keeper, so that the function outlives the job's other processes.
lock_ends_with_the_term_around_it() ->
    Test = self(),
    Locked = fun() -> Test ! {started, inner, self()}, stubborn() end,
    candidate((child(a, fun() -> veche:with_lock(inner, Locked, infinity) end))#{shutdown => brutal_kill}),
    {Child, _} = run(job, 1, a),
    expect([campaign, inner]),
    elect(inner, 2, ?HOUR),
    Inner = started(inner),
    [{_, Keeper}, {_, Outer}] = [process_info(Pid, group_leader) || Pid <- [Inner, Child]],
    ok = sys:suspend(Keeper),
    ok = veche:resign(job),
    killed = reason(Child),
    until(fun() -> lists:member({process, Keeper}, element(2, process_info(Outer, monitors)) -- [{process, Keeper}]) end),
    quiet(),
    ok = sys:resume(Keeper),
    %% The lock's keeper says stopping only if it hears from the job's keeper before it hears of its caller's death.
    case veche_fake:next() of
        [<<"stopping">>, <<"inner">>, <<"2">>] -> expect([withdraw, inner]);
        Line -> ?assertEqual([<<"withdraw">>, <<"inner">>], Line)
    end,
    expect([done, inner, 2]),
    expect([done, job, 1]),
    ?assertNot(is_process_alive(Inner)).

%% Sends the test the result or the exception of a function.
background(Id, Fun) ->
    Test = self(),
    spawn(fun() ->
        try Fun() of
            Result -> Test ! {Id, Result}
        catch
            Class:Reason -> Test ! {Id, {Class, Reason}}
        end
    end).

crash(Token) ->
    expect([campaign, job]),
    elect(job, Token, ?HOUR),
    left(job, Token).

%% Returns a process that has taken its place in the line for the lock.
locker(Id, Fun, Timeout) ->
    Takers = fun() -> maps:get(<<"job">>, sys:get_state(veche_turns), []) end,
    Before = Takers(),
    Pid = background(Id, fun() -> veche:with_lock(job, Fun, Timeout) end),
    until(fun() -> Takers() -- Before =/= [] end),
    Pid.
