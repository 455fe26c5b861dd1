%% @doc Tests the versions of a set's keys.
-module(veche_shelf_tests).

-include_lib("eunit/include/eunit.hrl").

%% Goal: whatever a cluster loses, the nodes together restore the latest change of each key. Method: two nodes add and
%% remove at random, and hear of each other late. The cluster goes back to any earlier state, and gets its first keys.
nodes_restore_the_latest_changes_test() ->
    lists:foreach(fun play/1, lists:seq(1, 200)).

-spec play(pos_integer()) -> ok.
play(Seed) ->
    _ = rand:seed(exsss, Seed),
    First = maps:from_keys([1, 2, 3], {0, present}),
    Start = #{a => #{}, b => #{}, stored => [First, #{}], latest => maps:map(fun(_, _) -> present end, First)},
    #{a := A, b := B, stored := [Stored | _], latest := Latest} = lists:foldl(fun step/2, Start, lists:seq(1, 60)),
    Restored = lists:foldl(fun veche_shelf:merge/2, Stored, [First, A, B]),
    ?assertEqual({Seed, Latest}, {Seed, maps:map(fun(_, {_, State}) -> State end, Restored)}).

-spec step(veche:token(), map()) -> map().
step(Token, #{stored := [Stored | _] = Past, latest := Latest} = World) ->
    Pick = fun(List) -> lists:nth(rand:uniform(length(List)), List) end,
    {Node, Key} = {Pick([a, b]), rand:uniform(6)},
    Known = map_get(Node, World),
    case Pick([present, removed, follow, lose]) of
        follow ->
            World#{Node := maps:merge(Known, veche_shelf:news(Pick(Past), Known))};
        lose ->
            World#{stored := [Pick(Past) | Past]};
        State ->
            Changed = veche_shelf:change(Key, State, Token, veche_shelf:merge(Stored, Known)),
            {ok, New} = veche_shelf:decode(veche_shelf:encode(Changed)),
            World#{Node := New, stored := [New | Past], latest := Latest#{Key => State}}
    end.

%% Goal: a change counts even if tokens have fallen, and a value of another form is no shelf.
change_follows_what_is_known_test() ->
    ?assertEqual(#{k => {101, removed}}, veche_shelf:change(k, removed, 2, #{k => {100, present}})),
    Foreign = [<<"text">>, term_to_binary({2, #{}}), term_to_binary({1, #{k => 1}})],
    [?assertEqual(error, veche_shelf:decode(V)) || V <- Foreign].

%% Goal: all releases look for a key on the same shelf.
numbers_stay_test() ->
    ?assertEqual([31, 22, 2, 19], [veche_shelf:number(Key) || Key <- [7, acme, <<"acme">>, {eu, 7}]]).
