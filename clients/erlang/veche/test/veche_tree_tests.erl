%% @doc Tests the application in supervision trees, against a scripted steward.
-module(veche_tree_tests).

-behaviour(application).

-export([all_test_/0, start/2, stop/1]).

-include("veche_test.hrl").

-import(veche_fake, [send/1, expect/1, elect/3, quiet/0]).
-import(veche_trees, [tree/2, supervisor/1, candidate/1, start_candidate/1, child/2, obey/0, stubborn/0]).
-import(veche_trees, [run/3, started/1, reason/1, left/2]).

%% Long enough for a job to start on a machine that stalls.
-define(SHORT, 3000).

-spec all_test_() -> [tuple()].
all_test_() ->
    Tests = [
        fun lost_term_is_no_crash/0,
        fun wrapped_supervisor_stops_in_order/0,
        fun deadline_kills_whatever_is_left/0,
        fun shutdown_value_is_enforced/0,
        fun crash_loop_exhausts_the_intensity/0,
        fun failed_start_gives_way/0,
        fun restart_types_apply/0,
        fun early_exit_keeps_its_reason/0,
        fun job_stops_between_its_siblings/0,
        fun owner_crash_ends_the_job/0,
        fun killed_candidate_leaves_no_process/0,
        fun killed_keeper_leaves_no_process/0,
        fun application_restarts_under_the_tree/0,
        fun broken_pipe_does_not_hide_the_fatal_line/0,
        fun job_in_an_application/0,
        fun worker_takes_the_name/0,
        fun second_candidate_is_refused/0,
        fun listeners_share_a_topic/0,
        fun busy_node_with_many_processes/0
    ],
    veche_trees:suite(Tests).

%% The supervisor tolerates no restart, and neither a stop nor a resignation reaches it.
lost_term_is_no_crash() ->
    Tree = tree(0, [veche:child_spec(job, child(a, fun veche_trees:obey/0))]),
    expect([campaign, job]),
    [{{veche, job}, Candidate, supervisor, _}] = supervisor:which_children(Tree),
    ?assertEqual([{a, undefined, worker, [veche_trees]}], supervisor:which_children(Candidate)),
    ?assertEqual({error, not_master}, veche:resign(job)),
    lists:foreach(
        fun({Token, End}) ->
            {Child, Term} = run(job, Token, a),
            ?assertEqual(Token, veche:token(Term)),
            ?assertEqual([{a, Child, worker, [veche_trees]}], supervisor:which_children(Candidate)),
            ok = End(),
            expect([done, job, Token]),
            ?assertEqual(shutdown, reason(Child)),
            ?assertNot(veche:valid(Term)),
            ?assertEqual({error, deposed}, veche:put(Term, key, value)),
            ?assertEqual({error, not_master}, veche:term(job)),
            ?assertExit({badarg, {job, hello}}, veche:send(job, hello))
        end,
        [{1, fun() -> send([stop, job, 1, lapsed]) end}, {2, fun() -> veche:resign(job) end}]
    ),
    ?assertMatch([{_, Candidate, _, _}], supervisor:which_children(Tree)).

%% While the last worker takes its time, the first one runs, the term is valid and the name is free.
wrapped_supervisor_stops_in_order() ->
    tree(0, [veche:child_spec(job, supervisor([child(a, fun veche_trees:obey/0), child(b, fun veche_trees:linger/0)]))]),
    expect([campaign, job]),
    elect(job, 1, ?HOUR),
    [A, B] = [started(a), started(b)],
    {ok, Term} = veche:term(job),
    ok = veche:resign(job),
    ?await({lingering, B}),
    quiet(),
    ?assert(is_process_alive(A) andalso veche:valid(Term)),
    ?assertEqual(undefined, veche:whereis_name(job)),
    B ! finish,
    expect([done, job, 1]),
    ?assertEqual([shutdown, shutdown], [reason(A), reason(B)]).

%% Three elections expire: a worker ignores its supervisor, an init never returns, and a process
%% has no link. The deadline holds although the whole tree is suspended. A fourth one continues.
deadline_kills_whatever_is_left() ->
    Test = self(),
    Hang = fun() ->
        Test ! {started, slow, self()},
        timer:sleep(infinity)
    end,
    Stray = fun() ->
        Test ! {started, stray, spawn(fun veche_trees:stubborn/0)},
        obey()
    end,
    Tree = tree(0, [
        veche:child_spec(deaf, supervisor([(child(deaf, fun veche_trees:linger/0))#{shutdown => infinity}])),
        veche:child_spec(slow, #{id => slow, start => {erlang, apply, [Hang, []]}, shutdown => infinity}),
        veche:child_spec(stray, child(a, Stray)),
        veche:child_spec(other, child(b, fun veche_trees:obey/0))
    ]),
    [expect([campaign, Name]) || Name <- [deaf, slow, stray, other]],
    {Other, OtherTerm} = run(other, 1, b),
    [sys:suspend(Pid) || {_, Pid, _, _} <- supervisor:which_children(Tree)],
    Begin = fun(Name) ->
        elect(Name, 2, ?SHORT),
        {atom_to_binary(Name), started(Name)}
    end,
    Pids = maps:from_list(lists:map(Begin, [deaf, slow, stray])),
    Next = fun(_) ->
        [Verb, Name, <<"2">>] = veche_fake:next(),
        Verb =:= <<"done">> andalso ?assertNot(is_process_alive(maps:get(Name, Pids))),
        {Verb, Name}
    end,
    Expected = [{Verb, Name} || Verb <- [<<"done">>, <<"stopping">>], Name <- maps:keys(Pids)],
    ?assertEqual(Expected, lists:sort(lists:map(Next, Expected))),
    ?assertEqual([killed, killed, killed], [reason(Pid) || Pid <- maps:values(Pids)]),
    ?assert(is_process_alive(Other) andalso veche:valid(OtherTerm)).

shutdown_value_is_enforced() ->
    lists:foreach(
        fun(Shutdown) ->
            Tree = tree(0, [veche:child_spec(job, (child(a, fun veche_trees:linger/0))#{shutdown => Shutdown})]),
            expect([campaign, job]),
            {Child, _} = run(job, 1, a),
            ok = gen_server:stop(Tree),
            left(job, 1),
            ?assertEqual(killed, reason(Child))
        end,
        [brutal_kill, 10]
    ).

%% Each crash releases the term, and the third is one too many for the supervisor.
crash_loop_exhausts_the_intensity() ->
    Tree = tree(2, [veche:child_spec(job, child(a, fun() -> exit(boom) end))]),
    lists:foreach(
        fun(Token) ->
            expect([campaign, job]),
            elect(job, Token, ?HOUR),
            left(job, Token)
        end,
        [1, 2, 3]
    ),
    ?await({'EXIT', Tree, shutdown}),
    quiet().

failed_start_gives_way() ->
    lists:foreach(
        fun(Start) ->
            Candidate = candidate(#{id => a, start => {erlang, apply, [Start, []]}}),
            elect(job, 1, ?HOUR),
            left(job, 1),
            ?await({'EXIT', Candidate, {failed_to_start_child, _}})
        end,
        [fun() -> {error, no} end, fun() -> error(no) end, fun() -> nonsense end]
    ),
    Ignored = candidate(#{id => a, start => {erlang, apply, [fun() -> ignore end, []]}}),
    elect(job, 2, ?HOUR),
    left(job, 2),
    ?assertMatch([{specs, 1}, {active, 0} | _], supervisor:count_children(Ignored)).

restart_types_apply() ->
    lists:foreach(
        fun({Restart, Reason, Again}) ->
            Tree = tree(1, [veche:child_spec(job, (child(a, fun veche_trees:obey/0))#{restart => Restart})]),
            expect([campaign, job]),
            [{_, Candidate, _, _}] = supervisor:which_children(Tree),
            veche_trees:watch(Candidate),
            {Child, _} = run(job, 1, a),
            Child ! {'EXIT', self(), Reason},
            left(job, 1),
            ?assertEqual(Reason, reason(Candidate)),
            Again andalso expect([campaign, job]),
            Children = [Pid || {_, Pid, _, _} <- supervisor:which_children(Tree), is_pid(Pid)],
            ?assertEqual(Again, Children -- [Candidate] =/= []),
            ok = gen_server:stop(Tree),
            Again andalso expect([withdraw, job]),
            quiet()
        end,
        [{permanent, normal, true}, {transient, boom, true}, {transient, normal, false}, {temporary, boom, false}]
    ).

%% The start function returns while the child is exiting. A large table delays the child's exit signal.
early_exit_keeps_its_reason() ->
    Start = fun() ->
        Child = spawn_link(fun() ->
            ets:insert(ets:new(ballast, []), [{N} || N <- lists:seq(1, 500000)]),
            receive
                go -> exit({shutdown, done})
            end
        end),
        register(early, Child),
        Child ! go,
        (fun Await() -> whereis(early) =:= undefined orelse Await() end)(),
        {ok, Child}
    end,
    Candidate = candidate(#{id => a, start => {erlang, apply, [Start, []]}}),
    elect(job, 1, ?HOUR),
    left(job, 1),
    ?assertEqual({'EXIT', Candidate, {shutdown, done}}, ?await({'EXIT', Candidate, _})).

job_stops_between_its_siblings() ->
    Tree = tree(0, [child(first, fun veche_trees:obey/0), veche:child_spec(job, child(a, fun veche_trees:linger/0)), child(last, fun veche_trees:obey/0)]),
    [First, Last] = [started(first), started(last)],
    expect([campaign, job]),
    {Child, _} = run(job, 1, a),
    exit(Tree, shutdown),
    ?await({lingering, Child}),
    quiet(),
    ?assertEqual([true, false], [is_process_alive(First), is_process_alive(Last)]),
    Child ! finish,
    left(job, 1),
    ?await({'EXIT', Tree, shutdown}).

%% The port closes with its owner, without done. Subscriptions and the campaign go to the next
%% steward, the latter once the job has been killed at its deadline.
owner_crash_ends_the_job() ->
    tree(0, [veche:child_spec(job, (child(a, fun veche_trees:linger/0))#{shutdown => infinity})]),
    expect([campaign, job]),
    ok = veche:follow(key),
    expect([follow, key]),
    elect(job, 1, ?SHORT),
    Child = started(a),
    {ok, Term} = veche:term(job),
    exit(whereis(veche_steward), kill),
    veche_fake:closed(),
    veche_fake:accept(),
    Lines = lists:sort([veche_fake:next(), veche_fake:next()]),
    ?assertEqual([[<<"campaign">>, <<"job">>], [<<"follow">>, <<"key">>]], Lines),
    ?assertNot(is_process_alive(Child) orelse veche:valid(Term)),
    ?await({lingering, Child}),
    run(job, 2, a).

%% The supervisor restarts the candidate at once; the new one waits for the old job.
killed_candidate_leaves_no_process() ->
    Tree = tree(1, [veche:child_spec(job, (child(a, fun veche_trees:linger/0))#{shutdown => infinity})]),
    expect([campaign, job]),
    {Child, _} = run(job, 1, a),
    [{_, Candidate, _, _}] = supervisor:which_children(Tree),
    exit(Candidate, kill),
    ?await({lingering, Child}),
    quiet(),
    Child ! finish,
    left(job, 1),
    expect([campaign, job]).

%% With the candidate suspended, the port's owner alone must clean up.
killed_keeper_leaves_no_process() ->
    Candidate = candidate(child(a, fun veche_trees:stubborn/0)),
    {Child, Term} = run(job, 1, a),
    ok = sys:suspend(Candidate),
    exit(element(2, process_info(Child, group_leader)), kill),
    left(job, 1),
    ?assertNot(is_process_alive(Child) orelse veche:valid(Term)),
    ok = sys:resume(Candidate),
    ?await({'EXIT', Candidate, killed}).

application_restarts_under_the_tree() ->
    tree(0, [veche:child_spec(job, child(a, fun veche_trees:obey/0))]),
    expect([campaign, job]),
    {Child, _} = run(job, 1, a),
    ok = application:stop(veche),
    ?assertEqual(shutdown, reason(Child)),
    left(job, 1),
    veche_fake:closed(),
    ?assertEqual({error, not_master}, veche:term(job)),
    ?assertEqual(undefined, veche:whereis_name(job)),
    ?assertEqual({error, {not_started, veche}}, start_candidate(child(b, fun veche_trees:obey/0))),
    veche_fake:start_application(),
    expect([campaign, job]),
    run(job, 2, a).

%% The first steward's port fails as it does if that has exited before hello is written.
broken_pipe_does_not_hide_the_fatal_line() ->
    ok = application:stop(veche),
    {_, Monitor} = spawn_monitor(fun() -> exit(application:start(veche)) end),
    {ok, _} = gen_tcp:accept(get(listener), ?HANG),
    _ = sys:get_state(veche_steward),
    {links, Links} = process_info(whereis(veche_steward), links),
    [true] = [exit(Port, epipe) || Port <- Links, is_port(Port)],
    {ok, Second} = gen_tcp:accept(get(listener), ?HANG),
    ok = gen_tcp:send(Second, "fatal no%20key\n"),
    ok = gen_tcp:shutdown(Second, write),
    ?assertMatch({_, _, _, _, {error, {{fatal, <<"no key">>}, _}}}, ?await({'DOWN', Monitor, _, _, _})).

%% The job's I/O takes the application's way. Its environment needs the application's name.
job_in_an_application() ->
    Test = self(),
    Job = fun() ->
        Test ! {job, io:getopts(), application:get_env(user_app, key), application:get_env(key), application:get_application()},
        obey()
    end,
    Children = [veche:child_spec(job, child(a, Job))],
    ok = application:load({application, user_app, [{mod, {?MODULE, Children}}, {env, [{key, 1}]}]}),
    ok = application:start(user_app),
    expect([campaign, job]),
    {Child, _} = run(job, 1, a),
    ?assertEqual({job, io:getopts(user), {ok, 1}, undefined, undefined}, ?await({job, _, _, _, _})),
    ok = application:stop(user_app),
    ?assertEqual(shutdown, reason(Child)),
    left(job, 1),
    ok = application:unload(user_app).

%% The worker has the name instead of its supervisor, also after a restart.
worker_takes_the_name() ->
    Test = self(),
    Start = fun() ->
        {ok, Pid} = gen_event:start_link({via, veche, job}),
        Test ! {started, a, Pid},
        {ok, Pid}
    end,
    ?assertEqual(no, veche:register_name(job, self())),
    candidate(supervisor([#{id => a, start => {erlang, apply, [Start, []]}}])),
    elect(job, 1, ?HOUR),
    First = started(a),
    ?assertEqual([], gen_event:which_handlers({via, veche, job})),
    ?assertEqual(no, veche:register_name(job, self())),
    exit(First, kill),
    Second = started(a),
    ?assertEqual(Second, veche:whereis_name("job")),
    ok = veche:unregister_name(job),
    ?assertEqual(undefined, veche:whereis_name(job)).

second_candidate_is_refused() ->
    Candidate = candidate(child(a, fun veche_trees:obey/0)),
    ?assertEqual({error, {already_started, Candidate}}, start_candidate(child(b, fun veche_trees:obey/0))),
    ?assertEqual({error, already_joined}, veche:join(job)),
    quiet().

listeners_share_a_topic() ->
    Test = self(),
    Member = spawn(fun() ->
        Test ! {joined, veche:join(group, "узел")},
        timer:sleep(infinity)
    end),
    ?await({joined, ok}),
    expect([join, group, <<"узел"/utf8>>]),
    ?assertEqual({error, already_joined}, veche:join(group)),
    ok = veche:subscribe(group),
    expect([observe, group]),
    send([members, group, 3, a, 4, b]),
    ?await({veche, group, {members, [{3, <<"a">>}, {4, <<"b">>}]}}),
    ?assertEqual({ok, {3, <<"a">>}}, veche:leader("group")),
    exit(Member, kill),
    expect([withdraw, group]),
    ok = veche:unsubscribe(group),
    expect([unobserve, group]),
    ?assertEqual({error, timeout}, veche_service:members(<<"group">>, 1)),
    expect([observe, group]),
    expect([unobserve, group]),
    ?assertEqual({messages, []}, process_info(self(), messages)).

%% Among 100,000 idle and 20 spinning processes, a job of 1,000 that keeps spawning is killed, and no other.
busy_node_with_many_processes() ->
    Test = self(),
    Idle = [spawn(timer, sleep, [infinity]) || _ <- lists:seq(1, 100000)],
    Job = fun() ->
        [spawn(fun veche_trees:stubborn/0) || _ <- lists:seq(1, 1000)],
        spawn(fun() -> breed(10000) end),
        Test ! bred,
        obey()
    end,
    candidate(child(a, Job)),
    {Child, _} = run(job, 1, a),
    {group_leader, Keeper} = process_info(Child, group_leader),
    ?await(bred),
    Busy = [spawn(fun Spin() -> Spin() end) || _ <- lists:seq(1, 20)],
    try
        ok = veche:resign(job),
        expect([done, job, 1]),
        ?assert(lists:all(fun erlang:is_process_alive/1, Busy))
    after
        [exit(Pid, kill) || Pid <- Busy]
    end,
    ?assertEqual([], [Pid || Pid <- processes(), process_info(Pid, group_leader) =:= {group_leader, Keeper}]),
    ?assert(lists:all(fun erlang:is_process_alive/1, Idle)),
    [exit(Pid, kill) || Pid <- Idle].

breed(0) ->
    stubborn();
breed(N) ->
    spawn(fun() -> breed(N - 1) end),
    stubborn().

-spec start(term(), [supervisor:child_spec()]) -> {ok, pid()}.
start(_Type, Children) ->
    supervisor:start_link(veche_trees, {0, Children}).

-spec stop(term()) -> ok.
stop(_State) ->
    ok.
