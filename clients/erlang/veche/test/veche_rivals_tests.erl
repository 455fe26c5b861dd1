%% @doc Tests the rules between the clusters of one release, without processes.
-module(veche_rivals_tests).

-include_lib("eunit/include/eunit.hrl").

-define(JOB, <<"job">>).
-define(PATIENCE, 10).

own(Phase, Token) -> {one, ?JOB, {Phase, Token, job}}.
from_b(Message) -> {heard, b, Message}.
meet(HasNodes) -> [{meet, b, HasNodes, ?PATIENCE}, from_b({all, #{}})].
noted(Token) -> from_b({noted, ?JOB, Token}).
beats(N) -> lists:duplicate(N, beat).

%% Each step has some events, and the verdicts that follow from them.
play(HasNodes, Steps) ->
    Step = fun({Events, Verdicts}, R) ->
        {Effects, Next} = lists:mapfoldl(fun veche_rivals:handle/2, R, lists:flatten(Events)),
        ?assertEqual(Verdicts, [Verdict || {Verdict, ?JOB, _} <- lists:append(Effects)], Events),
        Next
    end,
    lists:foldl(Step, veche_rivals:new(a, HasNodes), Steps).

%% Goal: a claim waits for no beat, but only for its rivals' answers. Method: first there is no rival, and then one.
claim_waits_for_answers_alone_test() ->
    play(true, [
        {[own(claim, 5)], [admitted]},
        {[meet(true), own(claim, 6), noted(5)], []},
        {[noted(6)], [admitted]},
        {[own(claim, 7), from_b(own(term, 1)), noted(7), beats(3)], [{deferred, b}]},
        {[from_b({one, ?JOB, none})], [admitted]}
    ]).

%% Goal: a silent master is waited for once, for a bounded time. Method: its beats cease, and return.
silent_rival_is_outwaited_test() ->
    play(true, [
        {[meet(true), from_b(own(term, 9)), own(claim, 5), noted(5)], [{deferred, b}]},
        {[beats(?PATIENCE - 1), from_b(beat), beats(?PATIENCE - 1)], []},
        {[beat], [admitted]},
        {[own(claim, 6)], [admitted]},
        {[from_b(beat), beats(2)], [{superseded, b}]},
        {[own(claim, 7), {part, b}], [{deferred, b}, admitted]}
    ]).

%% Goal: a smaller token does not slip into a hand-over of the other cluster. Method: no successor claims there.
smaller_token_waits_for_a_successor_test() ->
    Waits = fun(Kind) -> [meet(true), from_b(own(term, 9)), {one, ?JOB, {claim, 5, Kind}}, noted(5)] end,
    Ends = from_b({one, ?JOB, none}),
    play(true, [{[Waits(job), Ends, beats(3)], [{deferred, b}]}, {[beat], [admitted]}]),
    play(true, [{[Waits(lock), Ends], [{deferred, b}, admitted]}]).

%% Goal: exactly one of two masters gives way. Method: vary the tokens, and which has the setting nodes.
one_of_two_masters_ends_test() ->
    [
        play(Own, [{[own(term, 5), meet(Other), from_b(own(term, Token))], [{superseded, b} || Ends]}])
     || {Own, Other, Token, Ends} <- [
            {true, true, 4, false}, {true, true, 5, true}, {true, true, 6, true},
            {true, false, 4, true}, {false, true, 6, false}
        ]
    ].

%% Goal: connected nodes never have two terms, and every claim is admitted at last. Method: three nodes each take
%% three terms, while their messages arrive in a random order.
claims_exclude_each_other_test_() ->
    {timeout, 300, fun() -> lists:foreach(fun race/1, lists:seq(1, 300)) end}.

race(Seed) ->
    _ = rand:seed(exsss, Seed),
    Nodes = [a, b, c],
    Empty = maps:from_list([{N, veche_rivals:new(N, true)} || N <- Nodes] ++ [{queue, []}, {masters, []}, {done, []}]),
    Meetings = [{A, {meet, B, true, ?PATIENCE}} || A <- Nodes, B <- Nodes -- [A]],
    Met = lists:foldl(fun({Node, Event}, W) -> deliver(Node, Event, W) end, Empty#{seed => Seed}, Meetings),
    ?assertEqual(9, length(map_get(done, run(lists:foldl(fun claim/2, Met, Nodes)))), {seed, Seed}).

run(#{queue := []} = World) ->
    World;
run(#{queue := Queue} = World) ->
    {{_, To} = Link, _} = lists:nth(rand:uniform(length(Queue)), Queue),
    {value, {_, Event}, Rest} = lists:keytake(Link, 1, Queue),
    run(deliver(To, Event, World#{queue := Rest})).

deliver(Node, finish, #{done := Done} = World) ->
    claim(Node, deliver(Node, {one, ?JOB, none}, World#{masters := [], done := [Node | Done]}));
deliver(Node, Event, World) ->
    {Effects, Next} = veche_rivals:handle(Event, map_get(Node, World)),
    lists:foldl(fun(Effect, W) -> effect(Node, Effect, W) end, World#{Node := Next}, Effects).

claim(Node, #{done := Done} = World) ->
    case length([N || N <- Done, N =:= Node]) of
        3 -> World;
        Terms -> post({Node, Node}, {one, ?JOB, {claim, 3 * Terms + rand:uniform(3), lock}}, World)
    end.

effect(Node, {send, To, Message}, World) ->
    post({Node, To}, {heard, Node, Message}, World);
effect(Node, {admitted, _, _}, #{masters := Masters, seed := Seed} = World) ->
    ?assertEqual([], Masters, {seed, Seed}),
    post({Node, Node}, finish, World#{masters := [Node]});
effect(_Node, {{deferred, _}, _, _}, World) ->
    World.

post(Link, Event, #{queue := Queue} = World) -> World#{queue := Queue ++ [{Link, Event}]}.
