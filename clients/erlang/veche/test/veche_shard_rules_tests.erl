%% @doc Tests the rules of a shard with seeded events, without a cluster.
-module(veche_shard_rules_tests).

-include_lib("eunit/include/eunit.hrl").

-define(KEYS, 5).

%% The world around the rules. `wanted' is what the answered changes and the reads amount to.
-record(world, {
    source :: stored | function,
    on_demand :: boolean(),
    rules :: veche_shard_rules:t(),
    parents = #{} :: #{integer() => running | stopping},
    wanted = #{} :: #{integer() => []},
    %% The listed keys whose children have ended by themselves.
    resting = #{} :: #{integer() => []},
    unanswered = #{} :: #{integer() => {add | remove, [integer()]}},
    %% The stored list, that of the put under way, and those that may still land.
    stored = [] :: [integer()],
    put :: [integer()] | undefined,
    late = [] :: [[integer()]],
    %% The user's table, and what the read under way has seen of it.
    table = [] :: [integer()],
    read = [] :: [integer()],
    seen = #{} :: #{atom() => []}
}).

%% Goal: a key never has two parents, just the listed keys run in the end, and no answered change is undone by a late
%% put or by a read that has missed it. Method: random changes, exits, calls and answers, in each kind of set.
random_events_test_() ->
    Seed = list_to_integer(os:getenv("VECHE_TEST_SEED", "1")),
    [
        {timeout, 300, fun() ->
            Seen = [Kind || N <- lists:seq(1, 300), Kind <- maps:keys(run(Source, OnDemand, {Seed, N, 0}))],
            ?assertEqual([], [again, rested | Situations] -- Seen)
        end}
     || OnDemand <- [false, true],
        {Source, Situations} <- [{stored, [queued, refused, resigned]}, {function, [dropped, missed]}]
    ].

run(Source, OnDemand, Seed) ->
    rand:seed(exsss, Seed),
    Empty = #world{source = Source, on_demand = OnDemand, rules = veche_shard_rules:new(Source, OnDemand)},
    try
        Busy = lists:foldl(fun(N, W) -> step(rand:uniform(10), N, W) end, event({listed, []}, Empty), lists:seq(1, 60)),
        check(settle(Busy))
    catch
        Class:Reason:Stack -> erlang:raise(Class, {seed, Seed, Reason}, Stack)
    end.

step(Kind, N, W) when Kind =< 3 ->
    {Verb, Keys} = {pick([add, remove]), [rand:uniform(?KEYS) || _ <- lists:seq(1, rand:uniform(2))]},
    Asked = note(queued, W#world.put =/= undefined, W#world{unanswered = (W#world.unanswered)#{N => {Verb, Keys}}}),
    event({change, {N, Verb, Keys}}, Asked#world{table = changed(Verb, Keys, W#world.table)});
step(Kind, _N, #world{put = [_ | _]} = W) when Kind =< 5 ->
    store(pick([ok, ok, ok, ok, ok, ok, {error, {refused, <<"full">>}}, repeated]), W);
step(Kind, _N, #world{put = []} = W) when Kind =< 5 ->
    store(ok, W);
step(4, _N, #world{source = function} = W) ->
    read(W);
step(5, _N, #world{source = function, table = Table, read = Read} = W) when Table =:= Read ->
    %% The user changes the table without a call, before the next read begins.
    Next = changed(pick([add, remove]), [rand:uniform(?KEYS)], Table),
    read((read(W))#world{table = Next, read = Next});
step(6, _N, W) ->
    Key = rand:uniform(?KEYS),
    Asked = event({demand, Key}, W),
    ?assertEqual(W#world.on_demand orelse is_map_key(Key, W#world.parents), is_map_key(Key, Asked#world.parents)),
    Asked;
step(_Kind, _N, #world{parents = Parents} = W) when map_size(Parents) > 0 ->
    Key = pick(maps:keys(Parents)),
    Outcomes = [crashed, ended, ignore] ++ [Told || map_get(Key, Parents) =:= stopping, Told <- [stopped, killed]],
    exited(Key, pick(Outcomes), pick([false, false, true]), W);
step(_Kind, _N, W) ->
    W.

store(Result, #world{put = Keys} = W) ->
    Stored = hd([W#world.stored || is_tuple(Result)] ++ [Keys]),
    Late = [Keys || Result =:= repeated] ++ W#world.late,
    event({stored, Result}, note(refused, is_tuple(Result), W#world{put = undefined, stored = Stored, late = Late})).

%% A read has seen the table as it was at some time since the last one.
read(#world{table = Table, read = Read} = W) ->
    Next = note(missed, Read =/= Table, W#world{wanted = maps:from_keys(Table, []), read = Table}),
    event({listed, pick([Read, Table])}, Next#world{resting = maps:with(Table, W#world.resting)}).

exited(Key, Outcome, Awaited, #world{parents = Parents, resting = Resting} = W) ->
    Rests = map_get(Key, Parents) =:= running andalso Outcome =/= crashed,
    Rested = maps:merge(Resting, maps:from_keys([Key || Rests], [])),
    Gone = W#world{parents = maps:remove(Key, Parents), resting = Rested},
    Again = map_get(Key, Parents) =:= stopping andalso is_map_key(Key, W#world.wanted),
    Next = event({exited, Key, Outcome, 7, Awaited}, note(again, Again, note(rested, Rests, Gone))),
    ?assertNot(Rests andalso not (Awaited andalso W#world.on_demand) andalso is_map_key(Key, Next#world.parents)),
    Next.

event(Event, W) ->
    {Effects, Rules} = veche_shard_rules:handle(Event, W#world.rules),
    lists:foldl(fun effect/2, W#world{rules = Rules}, Effects).

effect({start, Key, _Pause}, #world{parents = Parents} = W) ->
    ?assertNot(is_map_key(Key, Parents)),
    %% A key starts only once its addition would outlast the term.
    ?assert(W#world.source =:= function orelse W#world.on_demand orelse lists:member(Key, W#world.stored)),
    W#world{parents = Parents#{Key => running}, resting = maps:remove(Key, W#world.resting)};
effect({stop, Key}, #world{parents = Parents} = W) ->
    W#world{parents = Parents#{Key := stopping}};
effect({hurry, Key}, W) ->
    ?assert(is_map_key(Key, W#world.parents)),
    W;
effect({store, Keys}, W) ->
    ?assertEqual({stored, undefined}, {W#world.source, W#world.put}),
    W#world{put = Keys};
effect({dropped, Keys}, W) ->
    ?assertEqual([], [Key || Key <- Keys, is_map_key(Key, W#world.wanted)]),
    note(dropped, true, W);
effect({reply, N, Answer}, #world{unanswered = Unanswered, wanted = Wanted} = W) ->
    {{Verb, Keys}, Rest} = maps:take(N, Unanswered),
    Done = [Key || Answer =:= {ok, []}, Key <- Keys],
    Next = maps:from_keys(changed(Verb, Done, maps:keys(Wanted)), []),
    W#world{unanswered = Rest, wanted = Next, resting = maps:without(Done, W#world.resting)};
effect(resign, W) ->
    note(resigned, true, W).

%% Lets the puts succeed, and the children end that were told to.
settle(#world{put = undefined, parents = Parents} = W) ->
    case [Key || {Key, stopping} <- maps:to_list(Parents)] of
        [] -> W;
        [Key | _] -> settle(exited(Key, stopped, false, W))
    end;
settle(W) ->
    settle(store(ok, W)).

check(#world{wanted = Wanted, parents = Parents, seen = Seen} = W) ->
    Keys = lists:sort(maps:keys(Wanted)),
    [?assertEqual(Keys, lists:sort(List)) || W#world.source =:= stored, List <- [W#world.stored | W#world.late]],
    _ = W#world.late =/= [] orelse check_running(Keys, lists:sort(maps:keys(Parents)), W),
    ?assertEqual(W#world.late =/= [], is_map_key(resigned, Seen)),
    Seen.

check_running(Keys, Running, W) ->
    ?assertEqual({Keys, #{}}, {lists:sort(veche_shard_rules:keys(W#world.rules)), W#world.unanswered}),
    ?assertEqual([], (Keys -- maps:keys(W#world.resting)) -- Running),
    ?assertEqual([], [Key || not W#world.on_demand, Key <- Running -- Keys]).

changed(add, Keys, List) -> lists:usort(Keys ++ List);
changed(remove, Keys, List) -> List -- Keys.

note(Situation, true, W) -> W#world{seen = (W#world.seen)#{Situation => []}};
note(_Situation, false, W) -> W.

pick(List) -> lists:nth(rand:uniform(length(List)), List).
