%% @doc Tests what the end of many terms costs, and that sharing a pass lets no process escape.
-module(veche_sweep_tests).

-export([all_test_/0]).

-include("veche_test.hrl").

-import(veche_fake, [send/1, expect/1]).
-import(veche_trees, [tree/2, candidate/1, child/2, obey/0, run/3, started/1, left/2]).

-define(TERMS, 100).
-define(IDLE, 50000).

-spec all_test_() -> [tuple()].
all_test_() ->
    veche_trees:suite([
        fun lost_terms_share_their_passes/0,
        fun stopped_supervisor_shares_its_passes/0,
        fun remembered_process_is_killed/0,
        fun debugger_has_the_job_to_itself/0,
        fun job_ends_without_the_census/0
    ]).

%% Goal: terms that end together share a few passes. Method: hold the census up until all have asked it, and
%% count its calls of processes/0, and the processes that it inspects.
lost_terms_share_their_passes() ->
    among_idle(fun(_Tree, Strays) ->
        true = erlang:suspend_process(whereis(veche_census)),
        [send([stop, Name, 1, lapsed]) || Name <- maps:keys(Strays)],
        share(Strays)
    end).

%% Goal: a supervisor, which stops its children in turn, does not wait for a pass for each. Method: as above.
stopped_supervisor_shares_its_passes() ->
    among_idle(fun(Tree, Strays) ->
        true = erlang:suspend_process(whereis(veche_census)),
        ok = gen_server:stop(Tree),
        share(Strays)
    end).

share(Strays) ->
    Census = whereis(veche_census),
    veche_trees:until(fun() -> element(2, process_info(Census, message_queue_len)) >= ?TERMS end),
    ?assert(lists:all(fun erlang:is_process_alive/1, maps:values(Strays))),
    Counted = [{veche_census, pass, 2}, {veche_census, inspect, 5}],
    [1 = erlang:trace_pattern(Function, true, [call_count]) || Function <- Counted],
    true = erlang:resume_process(Census),
    released(Strays),
    [Passes, Inspected] = [element(2, erlang:trace_info(Function, call_count)) || Function <- Counted],
    [erlang:trace_pattern(Function, false, [call_count]) || Function <- Counted],
    ?assert(Passes >= 2 andalso Passes =< ?TERMS div 4, Passes),
    ?assert(Inspected >= ?IDLE andalso Inspected < ?TERMS div 10 * ?IDLE, Inspected).

released(Strays) when map_size(Strays) =:= 0 ->
    ok;
released(Strays) ->
    case veche_fake:next() of
        [<<"done">>, Name, _] ->
            ?assertNot(is_process_alive(maps:get(Name, Strays))),
            released(maps:remove(Name, Strays));
        [<<"withdraw">>, _] ->
            released(Strays)
    end.

among_idle(Test) ->
    Names = [integer_to_binary(N) || N <- lists:seq(1, ?TERMS)],
    Tree = tree(0, [veche:child_spec(Name, with_stray()) || Name <- Names]),
    [expect([campaign, Name]) || Name <- Names],
    Strays = maps:from_list([{Name, stray(Name)} || Name <- Names]),
    Idle = [spawn(timer, sleep, [infinity]) || _ <- lists:seq(1, ?IDLE)],
    try
        Test(Tree, Strays),
        ?assert(lists:all(fun erlang:is_process_alive/1, Idle))
    after
        [exit(Pid, kill) || Pid <- Idle],
        veche_sweep:await(Idle)
    end.

%% Goal: what a pass has learned for one job hides nothing of another. Method: the second job has a process
%% from before the first one's end, and one from after it.
remembered_process_is_killed() ->
    tree(0, [veche:child_spec(Name, with_stray()) || Name <- [first, second]]),
    [expect([campaign, Name]) || Name <- [first, second]],
    [First, Old] = [stray(Name) || Name <- [first, second]],
    ok = veche:end_term(first),
    ?assertEqual([false, true], [is_process_alive(Pid) || Pid <- [First, Old]]),
    Old ! breed,
    New = started(stray),
    ok = veche:end_term(second),
    ?assertEqual([false, false], [is_process_alive(Pid) || Pid <- [Old, New]]).

%% Goal: a job can be traced, and tracing lets nothing escape. Method: trace it, clear all traces as
%% recon_trace does, and have it spawn after each step.
debugger_has_the_job_to_itself() ->
    candidate(with_stray()),
    Stray = stray(job),
    1 = erlang:trace(Stray, true, [procs, set_on_spawn]),
    Stray ! breed,
    Traced = started(stray),
    ?await({trace, Stray, spawn, Traced, _}),
    erlang:trace(all, false, [all]),
    erlang:trace_pattern({'_', '_', '_'}, false, [local, meta, call_count, call_time]),
    Traced ! breed,
    Untraced = started(stray),
    ok = veche:resign(job),
    expect([done, job, 1]),
    ?assertEqual([], [Pid || Pid <- [Stray, Traced, Untraced], is_process_alive(Pid)]).

%% Goal: a keeper does not depend on the census. Method: kill that while the keeper waits for it.
job_ends_without_the_census() ->
    Candidate = candidate(with_stray()),
    Stray = stray(job),
    Census = whereis(veche_census),
    true = erlang:suspend_process(Census),
    exit(Candidate, shutdown),
    veche_trees:until(fun() -> element(2, process_info(Census, message_queue_len)) > 0 end),
    exit(Census, kill),
    left(job, 1),
    ?assertNot(is_process_alive(Stray)).

with_stray() ->
    Test = self(),
    child(a, fun() -> breed(Test), obey() end).

breed(Test) ->
    spawn(fun() ->
        Test ! {started, stray, self()},
        receive
            breed -> breed(Test)
        end,
        timer:sleep(infinity)
    end).

stray(Name) ->
    run(Name, 1, a),
    started(stray).
