%% @doc Tests what passes from one term to the next, against a scripted steward: the time to stop, the record
%% of finished work, and a new child specification.
-module(veche_handover_tests).

-behaviour(supervisor).

-export([all_test_/0, init/1]).

-include("veche_test.hrl").

-import(veche_fake, [send/1, expect/1, elect/3, quiet/0]).
-import(veche_trees, [tree/2, supervisor/1, candidate/1, child/2, run/3, started/1, reason/1, left/2]).

-spec all_test_() -> [tuple()].
all_test_() ->
    veche_trees:suite([
        fun planned_end_keeps_the_term/0,
        fun yield_is_cut_short/0,
        fun finished_work_is_recorded/0,
        fun recorded_work_does_not_start/0,
        fun interrupted_work_is_not_recorded/0,
        fun record_outlasts_the_shutdown_value/0,
        fun lost_record_is_written_in_the_next_term/0,
        fun refusal_ends_the_candidacy/0,
        fun next_term_has_the_new_specification/0,
        fun specification_may_be_made_elsewhere/0
    ]).

%% Goal: in each planned end, promises extend the term and its writes are sent. Method: a worker below a supervisor lingers.
planned_end_keeps_the_term() ->
    Stays = fun() -> expect([done, job, 1]), veche_trees:stop_child(job), expect([withdraw, job]) end,
    lists:foreach(
        fun({End, Released}) ->
            {ok, _} = veche_trees:start_child(job, supervisor([child(a, fun veche_trees:linger/0)])),
            expect([campaign, job]),
            elect(job, 1, ?HOUR),
            Child = started(a),
            Steward = get(steward),
            Ender = spawn(fun() -> put(steward, Steward), End() end),
            ?await({lingering, Child}),
            {ok, Term} = veche:term(job),
            veche_fake:promise(3 * ?HOUR),
            ?assert(veche_term:deadline(Term) > veche_term:clock() + 2 * ?HOUR),
            spawn(fun() -> ok = veche:put(Term, state, saved), Child ! finish end),
            [<<"put">>, N | _] = veche_fake:next(),
            send([ok, N]),
            Released(),
            ?assertEqual(shutdown, reason(Child)),
            veche_sweep:await([Ender])
        end,
        [
            {fun() -> send([yield, job, 1]) end, Stays},
            {fun() -> veche:resign(job) end, Stays},
            {fun() -> veche_trees:stop_child(job) end, fun() -> left(job, 1) end},
            {fun() -> application:stop(veche) end, fun() -> left(job, 1), veche_trees:stop_child(job) end}
        ]
    ).

%% Goal: the shutdown value and a loss both end a yield. Method: the child never exits.
yield_is_cut_short() ->
    lists:foreach(
        fun({Shutdown, Then}) ->
            Candidate = candidate((child(a, fun veche_trees:stubborn/0))#{shutdown => Shutdown}),
            {Child, _} = run(job, 1, a),
            send([yield, job, 1]),
            Then(),
            expect([done, job, 1]),
            ?assertEqual(killed, reason(Child)),
            ok = gen_server:stop(Candidate),
            expect([withdraw, job])
        end,
        [{brutal_kill, fun() -> ok end}, {10, fun() -> ok end}, {infinity, fun() -> send([stop, job, 1, deleted]) end}]
    ).

%% Goal: the record is confirmed before the release, and no restart follows. Method: the first answers are unknown.
finished_work_is_recorded() ->
    Candidate = once(#{}),
    send([unknown, read(1)]),
    [<<"get">>, N, _] = veche_fake:next(),
    send([got, N]),
    started(a) ! {exit, normal},
    send([unknown, written()]),
    send([ok, written()]),
    left(job, 1),
    ?assertEqual(normal, reason(Candidate)),
    ?assertMatch(#{restart := transient}, element(2, supervisor:get_childspec(get(tree), {veche, job}))).

%% Goal: no child starts before the answer, or after a record. Method: give way during one read, and answer the next.
recorded_work_does_not_start() ->
    Candidate = once(#{}),
    read(1),
    send([yield, job, 1]),
    expect([done, job, 1]),
    send([got, read(2), <<>>]),
    left(job, 2),
    ?assertEqual(normal, reason(Candidate)),
    ?assertEqual({messages, []}, process_info(self(), messages)).

%% Goal: after the signal, only the reason that says so is a finish. Method: exit in each way, one term after another.
interrupted_work_is_not_recorded() ->
    once(#{}),
    work(1) ! {exit, boom},
    left(job, 1),
    expect([campaign, job]),
    yield(work(2), 2) ! {exit, normal},
    expect([done, job, 2]),
    yield(work(3), 3) ! {exit, {shutdown, completed}},
    send([ok, written()]),
    left(job, 3).

%% Goal: a yield that follows the finish does not cut the record off. Method: it comes during the first write.
record_outlasts_the_shutdown_value() ->
    once(#{shutdown => brutal_kill}),
    work(1) ! {exit, normal},
    N = written(),
    send([yield, job, 1]),
    send([unknown, N]),
    send([ok, written()]),
    left(job, 1).

%% Goal: a node does not repeat what it has finished. Method: its first write is too late.
lost_record_is_written_in_the_next_term() ->
    once(#{}),
    work(1) ! {exit, normal},
    send([deposed, written()]),
    expect([done, job, 1]),
    elect(job, 2, ?HOUR),
    send([ok, written()]),
    left(job, 2).

%% Goal: a refusal is named, and starts no work. Method: refuse the read, and then a write.
refusal_ends_the_candidacy() ->
    Reader = once(#{}),
    send([error, denied, get, read(1)]),
    left(job, 1),
    ?assertEqual({shutdown, {refused, <<"the key job.done cannot be read: denied">>}}, reason(Reader)),
    Writer = once(#{}),
    work(2) ! {exit, normal},
    send([error, denied, put, written()]),
    left(job, 2),
    ?assertEqual({shutdown, {refused, <<"the key job.done cannot be written: denied">>}}, reason(Writer)).

%% Goal: an upgrade leaves the child running, and the next term has the new one even if the supervisor is
%% busy by then. Method: upgrade as release_handler does, also a candidate with an id of the user's.
next_term_has_the_new_specification() ->
    lists:foreach(
        fun(Id) ->
            {Tree, Candidate, Old} = upgraded(fun(Child) -> fun() -> (veche:child_spec(job, Child))#{id => Id} end end),
            veche_trees:until(fun() -> lists:keymember(new, 1, supervisor:which_children(Candidate)) end),
            ?assert(is_process_alive(Old)),
            ok = sys:suspend(Tree),
            next_term(2),
            started(new),
            ok = gen_server:stop(Tree),
            left(job, 2)
        end,
        [{veche, job}, own]
    ).

%% Goal: the supervisor need not call veche itself. Method: the test does. On a machine that stalls, the
%% supervisor can miss a term.
specification_may_be_made_elsewhere() ->
    upgraded(fun(Child) -> Spec = veche:child_spec(job, Child), fun() -> Spec end end),
    ?assert(lists:any(fun(Token) -> next_term(Token), element(2, ?await({started, _, _})) =:= new end, lists:seq(2, 200))).

upgraded(Maker) ->
    Table = ets:new(?MODULE, []),
    Install = fun(Id) -> ets:insert(Table, {make, Maker(child(Id, fun veche_trees:obey/0))}) end,
    Install(old),
    {ok, Tree} = supervisor:start_link(?MODULE, Table),
    put(tree, Tree),
    expect([campaign, job]),
    {Old, _} = run(job, 1, old),
    Install(new),
    ok = sys:suspend(Tree),
    ok = sys:change_code(Tree, ?MODULE, undefined, []),
    ok = sys:resume(Tree),
    [{_, Candidate, _, _}] = supervisor:which_children(Tree),
    {Tree, Candidate, Old}.

-spec init(ets:table()) -> {ok, {supervisor:sup_flags(), [supervisor:child_spec()]}}.
init(Table) ->
    {ok, {#{}, [(ets:lookup_element(Table, make, 2))()]}}.

next_term(Token) ->
    ok = veche:end_term(job),
    expect([done, job, Token - 1]),
    elect(job, Token, ?HOUR).

%% Returns a monitored candidate, whose child reports the signal shutdown and exits when the test says so.
once(Spec) ->
    Body = fun Loop() ->
        receive
            {exit, Reason} -> exit(Reason);
            {'EXIT', _, _} -> get(test) ! {lingering, self()}, Loop()
        end
    end,
    Tree = tree(1, [veche:child_spec(#{name => job, child => maps:merge(child(a, Body), Spec), once => true})]),
    expect([campaign, job]),
    [{_, Candidate, _, _}] = supervisor:which_children(Tree),
    veche_trees:watch(Candidate),
    Candidate.

read(Token) ->
    elect(job, Token, ?HOUR),
    [<<"get">>, N, <<"job.done">>] = veche_fake:next(),
    quiet(),
    N.

work(Token) ->
    send([got, read(Token)]),
    started(a).

yield(Child, Token) ->
    send([yield, job, Token]),
    ?await({lingering, Child}),
    Child.

written() ->
    [<<"put">>, N, <<"job">>, _, <<"job.done">>, _] = veche_fake:next(),
    quiet(),
    N.
