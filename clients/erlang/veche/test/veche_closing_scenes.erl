%% @doc Scenes in which shards end while their children call, for `veche_set_scenes:play/2'.
-module(veche_closing_scenes).

-export([neighbors/0, goodbyes/0, late/0, plain/0, slow_save/0, nested/0, loss/0, thaw/0, singles/0]).

-include("veche_test.hrl").

-import(veche_trees, [until/1]).
-import(veche_set_scenes, [run/3, await/1, below/2, keys_of/1]).

%% Goal: a request that has begun can still use the set, and its child then saves. Other callers are turned away.
%% Method: once all shards are closing, one child calls into its own shard, and one into that of the first.
-spec neighbors() -> ok.
neighbors() ->
    {[One, Callee, Removed | _], [Other | _]} = {keys_of(1), keys_of(2)},
    run(#{}, #{shutdown => ?HOUR}, saver()),
    ok = veche:add_keys(tenants, [One, Callee, Removed, Other]),
    [await(Key) || Key <- [Callee, Removed]],
    Call = fun() -> veche:call({tenants, Callee}, fun() -> served end, ?HANG) end,
    Via = fun() -> gen_server:call({via, veche, {tenants, Callee}}, fun() -> served end, ?HANG) end,
    Own = busy(One, fun() -> [Call(), veche:remove_keys(tenants, [Removed]), Via()] end),
    Cross = busy(Other, fun() -> [Call()] end),
    Stopper = spawn_link(fun veche_tenant:stop/0),
    until(fun() -> is_closing(One) andalso is_closing(Other) end),
    ?assertEqual(undefined, veche:whereis_name({tenants, Callee})),
    ?assertEqual({[served], [served, ok, served]}, {go_on(Cross), go_on(Own)}),
    [?await({saved, Key}) || Key <- [One, Callee, Removed, Other]],
    veche_sweep:await([Stopper]).

%% Goal: children that use their set from terminate/2 neither hold its end up nor start each other again.
%% Method: their shutdown time and the limits of their calls are longer than the test.
-spec goodbyes() -> ok.
goodbyes() ->
    {Keys, Counts} = {[Key || Key <- lists:seq(1, 10000), veche_place:index(Key) =:= 1], counters:new(2, [])},
    Work = fun
        (start, _Key) ->
            counters:add(Counts, 1, 1);
        (stop, Key) ->
            ?assertExit({no_master, _}, veche:call({tenants, hd(Keys -- [Key])}, fun() -> ok end, infinity)),
            ?assertEqual({error, no_master}, veche:cast({tenants, Key}, fun() -> ok end, ?HOUR)),
            ?assertEqual({error, timeout}, veche:remove_keys(tenants, [Key], ?HOUR)),
            counters:add(Counts, 2, 1)
    end,
    run(#{on_demand => true}, #{shutdown => ?HOUR}, Work),
    [await(Key) || Key <- Keys],
    ok = veche_tenant:stop(),
    ?assertEqual([length(Keys), length(Keys)], [counters:get(Counts, N) || N <- [1, 2]]).

%% Goal: a child that waits for a reply gives that up in time to save, and so does a worker below one. The log names a
%% worker that its supervisor kills. Method: two requests call a singleton that never answers, and a third just hangs.
-spec late() -> ok.
late() ->
    Save = saver(),
    Child = fun
        (child) -> (veche_set_scenes:spec(child, Save))#{shutdown => 8000};
        (worker) -> below(worker, #{work => Save, shutdown => 8000});
        (hung) -> below(hung, #{work => Save, shutdown => 100})
    end,
    ok = veche_tenant:run(#{child => Child, keys => fun() -> [child, worker, hung] end}),
    {ok, _} = veche_trees:start_child(deaf, veche_trees:child(deaf, fun veche_trees:stubborn/0)),
    [busy(Key, fun() -> veche:call(deaf, hello, infinity) end) ! go || Key <- [child, worker]],
    busy(hung, fun() -> ok end),
    ok = veche_tenant:stop(),
    [?await({saved, Key}) || Key <- [child, worker]],
    ?assertMatch(#{keys := 1, key := hung}, ?await(#{event := keys_killed})),
    ok.

%% Goal: a closing shard neither waits for nor disturbs a plain loop, or a server that does not trap exits.
%% Method: both report the first message that they get.
-spec plain() -> ok.
plain() ->
    Scene = self(),
    Report = fun(Key, Traps) ->
        process_flag(trap_exit, Traps),
        Scene ! {waiting, Key},
        receive Message -> Scene ! {got, Key, Message} end
    end,
    Loop = fun() -> {ok, spawn_link(fun() -> Report(loop, true) end)} end,
    Child = fun
        (loop) -> #{id => loop, start => {erlang, apply, [Loop, []]}};
        (server) -> veche_set_scenes:spec(server, fun(_, _) -> ok end)
    end,
    ok = veche_tenant:run(#{child => Child, keys => fun() -> [loop, server] end}),
    await(loop),
    ok = veche:cast({tenants, server}, fun() -> Report(server, false) end, ?HANG),
    [?await({waiting, Key}) || Key <- [loop, server]],
    ok = veche_tenant:stop(),
    ?assertMatch({got, loop, {'EXIT', _, shutdown}}, ?await({got, _, _})),
    ?assertEqual(none, receive {got, _, _} = Stray -> Stray after 0 -> none end).

%% Goal: with a long shutdown time, terminate/2 can save through another set that is moving and slow, also in a worker
%% below the child. Method: that set starts, and then answers, later than a worker would give up a request.
-spec slow_save() -> ok.
slow_save() ->
    Scene = self(),
    Slow = fun() -> timer:sleep(3000) end,
    Save = fun
        (start, _Key) -> ok;
        (stop, Key) -> Scene ! {saving, Key}, Scene ! {Key, veche:call({users, Key}, Slow, ?HANG)}
    end,
    Child = fun
        (child) -> (veche_set_scenes:spec(child, Save))#{shutdown => ?HOUR};
        (worker) -> below(worker, #{work => Save, shutdown => ?HOUR})
    end,
    ok = veche_tenant:run(#{child => Child, keys => fun() -> [child, worker] end}),
    [await(Key) || Key <- [child, worker]],
    spawn_link(fun veche_tenant:stop/0),
    [?await({saving, Key}) || Key <- [child, worker]],
    Slow(),
    User = fun(Key) -> veche_set_scenes:spec(Key, fun(_, _) -> ok end) end,
    Users = veche:child_spec(#{set => users, child => User, on_demand => true}),
    {ok, _} = supervisor:start_child(kernel_safe_sup, Users),
    [?await({Key, ok}) || Key <- [child, worker]],
    ok.

%% Goal: the calls of a child fail as those of gen_server do, and do not search its mailbox.
-spec nested() -> ok.
nested() ->
    run(#{keys => fun() -> [caller, callee, broken, hung] end}, #{}, fun(_, _) -> ok end),
    [await(Key) || Key <- [callee, broken, hung]],
    InCaller = fun(Fun) -> veche:call({tenants, caller}, Fun, ?HANG) end,
    Why = fun(Key, Fun, Ms) ->
        InCaller(fun() -> try veche:call({tenants, Key}, Fun, Ms) catch exit:{Reason, _} -> Reason end end)
    end,
    ?assertEqual(broken, Why(broken, fun() -> exit(broken) end, ?HANG)),
    ?assertEqual(timeout, Why(hung, fun() -> timer:sleep(infinity) end, 600)),
    ?assertEqual(calling_self, Why(caller, fun() -> ok end, ?HANG)),
    Cost = fun(Backlog) ->
        process_flag(message_queue_data, off_heap),
        [self() ! later || _ <- lists:seq(1, Backlog)],
        {reductions, Before} = process_info(self(), reductions),
        [ok = veche:call({tenants, callee}, fun() -> ok end, ?HANG) || _ <- lists:seq(1, 1000)],
        {reductions, After} = process_info(self(), reductions),
        [receive later -> ok end || _ <- lists:seq(1, Backlog)],
        After - Before
    end,
    [Short, Long] = [InCaller(fun() -> Cost(Backlog) end) || Backlog <- [1, 20000]],
    ?assert(Long < 3 * Short).

%% Goal: if the term is lost while a shard is closing, no child waits for a hung one.
-spec loss() -> ok.
loss() ->
    [Hung, Other | _] = keys_of(1),
    run(#{keys => fun() -> [Hung, Other] end}, #{}, saver()),
    await(Other),
    Busy = busy(Hung, fun() -> ok end),
    ok = veche:resign({tenants, Hung}),
    until(fun() -> process_info(Busy, message_queue_len) =/= {message_queue_len, 0} end),
    {messages, [{system, {Settler, _}, _}]} = process_info(Busy, messages),
    erlang:suspend_process(Settler),
    exit(whereis(veche_steward), kill),
    ?await({saved, Other}),
    ok.

%% Goal: a child whose call fails after its term is over is killed before that makes it run terminate/2. So it is on a
%% node that wakes, whose shards are halted in turn. Method: hold its keeper up, end the term, and kill the callee.
-spec thaw() -> ok.
thaw() ->
    {[Caller | _], [Callee | _]} = {keys_of(1), keys_of(2)},
    run(#{keys => fun() -> [Caller, Callee] end}, #{}, saver()),
    Called = busy(Callee, fun() -> ok end),
    Child = busy(Caller, fun() -> veche:call({tenants, Callee}, hello, infinity) end),
    Child ! go,
    until(fun() -> process_info(Called, message_queue_len) =/= {message_queue_len, 0} end),
    {Term, Keeper, _} = veche_registry:lookup(veche_search:election({tenants, Caller})),
    erlang:suspend_process(Keeper),
    veche_term:revoke(Term),
    veche_trees:watch(Child),
    exit(Called, kill),
    Halted = [undefined, {current_function, {timer, sleep, 1}}],
    until(fun() -> lists:member(process_info(Child, current_function), Halted) end),
    erlang:resume_process(Keeper),
    veche_keeper:end_term(Keeper, Term, expired),
    ?assertEqual(killed, veche_trees:reason(Child)).

%% Goal: a singleton outside a set gives up the wait for a master in time to save, and so does a worker below one. Both
%% keep their whole time for a request that is being served, and for any call from terminate/2.
%% Method: the others are served only after the first has given up, whose shutdown time is longer than theirs.
-spec singles() -> ok.
singles() ->
    Scene = self(),
    Echo = fun() -> served end,
    Work = fun
        (stop, {_, saving} = Name) ->
            self() ! {'EXIT', Scene, shutdown}, % as from a linked helper
            Scene ! {saved, Name, veche:call(late, Echo, ?HANG)};
        (stop, Name) ->
            Scene ! {saved, Name, get(result)};
        (start, _Name) ->
            ok
    end,
    Start = fun(Name, Shutdown) ->
        Spec = (veche_set_scenes:spec(Name, Work))#{shutdown => Shutdown},
        Named = Spec#{start := {gen_server, start_link, [{via, veche, Name}, veche_set_scenes, {Name, Work}, []]}},
        Child = hd([veche_trees:supervisor([Named]) || {worker, _} <- [Name]] ++ [Spec]),
        {ok, _} = veche_trees:start_child(Name, Child),
        element(2, {ok, _} = veche:await(Name, ?HANG))
    end,
    Call = fun(Name, Shutdown, Callee, Request) ->
        Start(Name, Shutdown),
        ok = veche:cast(Name, fun() -> put(result, veche:call(Callee, Request, ?HANG)) end)
    end,
    Busy = [Start({callee, Kind}, 0) || Kind <- [child, worker]],
    [Call({Kind, busy}, 18000, {callee, Kind}, fun() -> ?await(go), served end) || Kind <- [child, worker]],
    [Start({Kind, saving}, 18000) || Kind <- [child, worker]],
    [Call({Kind, orphan}, 20000, nobody, Echo) || Kind <- [child, worker]],
    [ok = veche:resign({Kind, Role}) || Role <- [busy, saving, orphan], Kind <- [child, worker]],
    [?await({saved, {Kind, orphan}, undefined}) || Kind <- [child, worker]],
    [Callee ! go || Callee <- Busy],
    Start(late, 0),
    [?await({saved, {Kind, Role}, served}) || Role <- [busy, saving], Kind <- [child, worker]],
    ok.

saver() ->
    Scene = self(),
    fun(What, Key) -> What =:= stop andalso erlang:send(Scene, {saved, Key}) end.

%% Returns a child that is inside a request, and goes on with a function at the message go.
busy(Key, Fun) ->
    Scene = self(),
    await(Key),
    ok = veche:cast({tenants, Key}, fun() -> Scene ! {busy, self()}, receive go -> Scene ! {self(), Fun()} end end),
    element(2, ?await({busy, _})).

go_on(Child) ->
    Child ! go,
    element(2, ?await({Child, _})).

is_closing(Key) ->
    case veche_registry:lookup(veche_search:election({tenants, Key})) of
        {_Term, _Keeper, {closing, _}} -> true;
        _ -> false
    end.
