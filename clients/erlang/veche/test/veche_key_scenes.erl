%% @doc Scenes with casts, and with keys that have no process, for `veche_set_scenes:play/2'.
-module(veche_key_scenes).

-export([casts/0, crossing/0, dropped/0, overloaded/0, vacant/0, stuck/0, moving/0, lingerer/1]).

-include("veche_test.hrl").

-import(veche_trees, [until/1]).
-import(veche_set_scenes, [run/3, await/1, below/2, keys_of/1, runs/1]).

%% Goal: a cast starts a resting key, waits for no busy child, and says if it could not be sent. The key is then listed.
%% Method: the child casts to itself. Another has no process, and a third name no master.
-spec casts() -> ok.
casts() ->
    Scene = self(),
    run(#{on_demand => true}, #{}, fun(start, broken) -> exit(broken); (_, _) -> ok end),
    ok = veche:cast({tenants, a}, fun() -> ok = veche:cast({tenants, a}, fun() -> Scene ! twice end) end, ?HANG),
    ?await(twice),
    ?assertEqual({error, {failed_to_start_child, broken}}, veche:cast({tenants, broken}, hello, ?HANG)),
    ?assertEqual({error, no_master}, veche:cast(job, hello, 100)),
    {ok, _} = veche_trees:start_child(job, veche_set_scenes:spec(job, fun(_, _) -> ok end)),
    ok = veche:cast(job, fun() -> Scene ! single end, ?HANG),
    ?await(single),
    until(fun() -> veche_tenant:shards(tenants) =:= 32 end),
    ?assertEqual({{ok, [{a, node()}]}, {ok, []}}, {veche:running(tenants), veche:keys(tenants)}),
    await(a) ! timeout,
    until(fun() -> veche:running(tenants) =:= {ok, []} end).

%% Goal: casts that cross the exit of an idle child go to the next one, once and in order, and ahead of a later call.
%% One that has caused such an exit is not repeated. Method: each child waits in terminate/2, also below a supervisor.
-spec crossing() -> ok.
crossing() ->
    Scene = self(),
    Child = fun
        (child) -> veche_set_scenes:spec(child, lingerer(Scene));
        (worker) -> below(worker, #{work => lingerer(Scene), restart => transient})
    end,
    ok = veche_tenant:run(#{on_demand => true, child => Child}),
    lists:foreach(
        fun(Key) ->
            Cast = fun(Fun) -> ok = veche:cast({tenants, Key}, Fun, ?HANG) end,
            Old = await(Key),
            Cast(fun() -> Scene ! {handled, 0}, exit({shutdown, idle}) end),
            ?await({stopping, Old}),
            [Cast(fun() -> Scene ! {handled, N} end) || N <- [1, 2, 3]],
            Old ! go,
            veche:call({tenants, Key}, fun() -> Scene ! {handled, 4} end, ?HANG),
            ?assertEqual([0, 1, 2, 3, 4], [element(2, ?await({handled, _})) || _ <- "01234"]),
            Next = await(Key),
            Next ! timeout,
            ?await({stopping, Next}),
            Cast(fun() -> Scene ! {handled, alone} end),
            Next ! go,
            ?assertEqual({handled, alone}, ?await({handled, _}))
        end,
        [child, worker]
    ).

%% Goal: the log tells of casts that an idle child has left, if the next one cannot start or stops at once.
-spec dropped() -> ok.
dropped() ->
    Linger = lingerer(self()),
    Work = fun(start, Key) -> (persistent_term:get(Key, fun erlang:self/0))(); (stop, Key) -> Linger(stop, Key) end,
    run(#{on_demand => true}, #{}, Work),
    Cross = fun(Key) ->
        Old = await(Key),
        Old ! timeout,
        ?await({stopping, Old}),
        ok = veche:cast({tenants, Key}, hello, ?HANG),
        Old
    end,
    Broken = Cross(broken),
    persistent_term:put(broken, fun() -> exit(broken) end),
    Broken ! go,
    ?await(#{event := casts_dropped, key := broken}),
    Brief = Cross(brief),
    persistent_term:put(brief, fun() -> self() ! timeout end),
    Brief ! go,
    {stopping, Next} = ?await({stopping, _}),
    until(fun() -> lists:keymember('$gen_cast', 1, element(2, process_info(Next, messages))) end),
    Next ! go,
    ?await(#{event := casts_dropped, key := brief}),
    ok.

%% Goal: a child that reads nothing gets a bounded number of casts, and further ones once it has caught up.
-spec overloaded() -> ok.
overloaded() ->
    {Scene, Handled} = {self(), counters:new(1, [])},
    run(#{on_demand => true}, #{}, fun(_, _) -> ok end),
    ok = veche:cast({tenants, a}, fun() -> Scene ! {busy, self()}, receive go -> ok end end, ?HANG),
    {busy, Child} = ?await({busy, _}),
    Cast = fun(Ms) -> veche:cast({tenants, a}, fun() -> counters:add(Handled, 1, 1) end, Ms) end,
    [ok = Cast(?HANG) || _ <- lists:seq(1, 10000)],
    ?assertEqual({error, overloaded}, Cast(100)),
    Child ! go,
    ok = Cast(?HANG),
    ?assertEqual(10001, veche:call({tenants, a}, fun() -> counters:get(Handled, 1) end, ?HANG)).

%% Goal: with on_demand, a key is served again after the idle stop of a worker below its child. A supervisor that
%% restarts its worker stays. Method: that one stops first, so its time has passed when the other is served.
-spec vacant() -> ok.
vacant() ->
    [Restarted, Resting | _] = keys_of(1),
    Restarts = #{Restarted => permanent, Resting => transient},
    Child = fun(Key) -> below(Key, #{work => fun(_, _) -> ok end, restart => map_get(Key, Restarts)}) end,
    ok = veche_tenant:run(#{on_demand => true, child => Child}),
    Supervisor = fun(Key) -> veche:call({tenants, Key}, fun() -> hd(get('$ancestors')) end, ?HANG) end,
    [Stays, Goes] = [Supervisor(Key) || Key <- [Restarted, Resting]],
    runs([Restarted, Resting]),
    [veche_sweep:await([veche:send({tenants, Key}, timeout)]) || Key <- [Restarted, Resting]],
    ?assertNotEqual(Goes, Supervisor(Resting)),
    ?assertEqual(Stays, Supervisor(Restarted)).

%% Goal: the log names keys whose init/1 hangs, or whose worker has crashed for good, and nothing ends them until they
%% are removed. That ends all their processes, so that they can be added again.
-spec stuck() -> ok.
stuck() ->
    {Scene, Keys} = {self(), [child, worker, crashed]},
    Hang = fun() -> Scene ! {hung, self()}, timer:sleep(infinity) end,
    Work = fun(start, Key) when Key =/= crashed -> persistent_term:get(mended, false) orelse Hang(); (_, _) -> ok end,
    Child = fun
        (child) -> veche_set_scenes:spec(child, Work);
        (Key) -> below(Key, #{work => Work, restart => temporary})
    end,
    ok = veche_tenant:run(#{child => Child}),
    ok = veche:add_keys(tenants, Keys),
    Hung = [element(2, ?await({hung, _})) || _ <- [child, worker]],
    runs([crashed]),
    exit(await(crashed), kill),
    ?assertEqual(0, reported(3)),
    ?assert(lists:all(fun erlang:is_process_alive/1, Hung)),
    persistent_term:put(mended, true),
    ?assertEqual({ok, ok}, {veche:remove_keys(tenants, Keys), veche:add_keys(tenants, Keys)}),
    Living = fun() -> lists:filter(fun erlang:is_process_alive/1, Hung) end,
    [await(Key) || Key <- Keys],
    ?assertEqual([[], [], []], [veche:call({tenants, Key}, Living, ?HANG) || Key <- Keys]).

%% Goal: while a hung child delays the move of its shard, running/1 lists the other shards, and keys/1 no part of its
%% list. Without any shard, running/1 fails too.
-spec moving() -> ok.
moving() ->
    {[Hung | _], [Sound | _]} = {keys_of(1), keys_of(2)},
    Linger = lingerer(self()),
    Work = fun(What, Key) -> Key =:= Hung andalso Linger(What, Key) end,
    run(#{keys => fun() -> [Hung, Sound] end}, #{shutdown => ?HOUR}, Work),
    [Old, _] = [await(Key) || Key <- [Hung, Sound]],
    ok = veche:resign({tenants, Hung}),
    ?await({stopping, Old}),
    ?assertEqual({{ok, [{Sound, node()}]}, {error, timeout}}, {veche:running(tenants), veche:keys(tenants)}),
    spawn_link(fun veche_tenant:stop/0),
    until(fun() -> veche_tenant:shards(tenants) =:= 0 end),
    ?assertEqual({error, timeout}, veche:running(tenants)).

reported(Left) when Left =< 0 -> Left;
reported(Left) -> reported(Left - map_get(keys, ?await(#{event := keys_stuck}))).

%% @doc Returns the work of a child that waits in terminate/2 for the message go.
lingerer(Scene) -> fun(stop, _Key) -> Scene ! {stopping, self()}, receive go -> ok end; (start, _Key) -> ok end.
