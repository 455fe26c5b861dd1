%% @doc Scenes with one set on one node, which test/clients plays with a real steward. Each returns `ok'.
-module(veche_set_scenes).

-export([play/2, run/3, spec/2, below/2, keys_of/1, await/1, runs/1]).
-export([pool/0, table/0, again/0, broken/0, idle/0, unknown/0, once/0, names/0, forms/0]).
-export([log/2, start_link/2, init/1, handle_call/3, handle_cast/2, handle_info/2, terminate/2]).

-include("veche_test.hrl").

-import(veche_trees, [until/1]).

%% @doc Plays a scene, whose process gets the events of the log.
-spec play(module(), atom()) -> term().
play(Module, Scene) ->
    {_, Monitor} = spawn_monitor(fun() ->
        ok = logger:add_handler(?MODULE, ?MODULE, #{config => self()}),
        exit(Module:Scene())
    end),
    receive
        {'DOWN', Monitor, _, _, Result} -> Result
    end.

%% Goal: children start and stop a few at a time, and each gets its shutdown value from its own turn. Those that hang
%% keep no other from saving, and are counted. Method: together, the others need nearly twice that value.
-spec pool() -> ok.
pool() ->
    {Sound, Hung, Cells} = {lists:seq(1, 1280), [{hung, N} || N <- lists:seq(1, 10)], atomics:new(3, [])},
    Query = fun
        (stop, {hung, _}) ->
            timer:sleep(infinity);
        (What, _Key) ->
            Inside = atomics:add_get(Cells, 1, 1),
            atomics:put(Cells, 2, max(Inside, atomics:get(Cells, 2))),
            timer:sleep(map_get(What, #{start => 5, stop => 600})),
            atomics:sub(Cells, 1, 1),
            atomics:add(Cells, 3, 1)
    end,
    run(#{keys => fun() -> Hung ++ Sound end}, #{shutdown => 7000}, Query),
    until(fun() -> length(veche_tenant:running()) =:= 1290 end),
    ok = veche_tenant:stop(),
    ?assertEqual(1290 + 1280, atomics:get(Cells, 3)),
    ?assert(atomics:get(Cells, 2) < 640),
    ?assertEqual(0, killed(10)).

killed(Left) when Left =< 0 -> Left;
killed(Left) -> killed(Left - map_get(keys, ?await(#{event := keys_killed, key := {hung, _}}))).

%% Goal: just the keys of the function run. A read does not undo a later change, a failed one changes nothing, and a key
%% that it drops is reported. Method: the scene answers each read.
-spec table() -> ok.
table() ->
    {Scene, Long, Table} = {self(), binary:copy(<<"x">>, 1200), ets:new(table, [public])},
    ets:insert(Table, {keys, fun() -> [1, 2, 3, Long] end}),
    run(#{keys => fun() -> (ets:lookup_element(Table, keys, 2))() end}, #{}, fun(_, _) -> ok end),
    runs([1, 2, 3, Long]),
    ?assertEqual({ok, [1, 2, 3, Long]}, veche:keys(tenants)),
    Read = fun(Keys) -> ets:insert(Table, {keys, Keys}), 'veche_set tenants' ! read end,
    Read(fun() -> Scene ! {reading, self()}, receive go -> [1, 2, 4] end end),
    {reading, Reader} = ?await({reading, _}),
    ?assertEqual({ok, ok}, {veche:add_keys(tenants, [5]), veche:remove_keys(tenants, [2])}),
    Reader ! go,
    runs([1, 4, 5]),
    ?await(#{event := keys_dropped, keys := 2}),
    Read(fun() -> {error, down} end),
    ?await(#{event := set_failed, reason := {error, {keys_must_return_a_list, {error, down}}, _}}),
    ?assertEqual([1, 4, 5], veche_tenant:running()),
    Read(fun() -> [1, 6] end),
    runs([1, 6]).

%% Goal: a key that is removed and added gets a new process, once the old one is gone. One that is not to be restarted
%% rests until it is added again, and a call does not start it.
-spec again() -> ok.
again() ->
    Scene = self(),
    run(#{}, #{restart => transient}, fun(stop, a) -> Scene ! {stopping, self()}, receive go -> ok end; (_, _) -> ok end),
    ok = veche:add_keys(tenants, [a, b]),
    Old = await(a),
    ?assertEqual({ok, ok}, {veche:remove_keys(tenants, [a]), veche:add_keys(tenants, [a])}),
    ?await({stopping, Old}),
    ?assertEqual({error, timeout}, veche:await({tenants, a}, 100)),
    Old ! go,
    ?assertNotEqual(Old, await(a)),
    ok = gen_server:stop(await(b)),
    ?assertEqual({error, timeout}, veche:await({tenants, b}, 100)),
    ok = veche:add_keys(tenants, [b]),
    ?assert(is_pid(await(b))).

%% Goal: a child that keeps crashing gets longer pauses. Neither it nor many that hang in init keep another from
%% starting or restarting, and the set still stops.
-spec broken() -> ok.
broken() ->
    Work = fun(start, crash) -> exit(broken); (start, {hung, _}) -> timer:sleep(infinity); (_, _) -> ok end,
    run(#{crash_pause => 10}, #{}, Work),
    ok = veche:add_keys(tenants, [crash | [{hung, N} || N <- lists:seq(1, 200)]] ++ lists:seq(1, 200)),
    ?assertEqual([0, 10, 20, 40], [map_get(pause, ?await(#{event := crash_pause, key := crash})) || _ <- "four"]),
    runs(lists:seq(1, 200)),
    [Killed, Sound] = [await(Key) || Key <- [1, 2]],
    exit(Killed, kill),
    ?assertNotEqual(Killed, await(1)),
    ?assertEqual(Sound, await(2)),
    veche_tenant:stop().

%% Goal: with on_demand, a call starts a key, and via does not. A call that crosses the exit of an idle child goes to
%% its successor. Method: the child waits in terminate/2 until it has got the request. Another one times out just
%% before a request would arrive.
-spec idle() -> ok.
idle() ->
    Scene = self(),
    run(#{on_demand => true}, #{}, fun(stop, a) -> Scene ! {stopping, self()}, receive go -> ok end; (_, _) -> ok end),
    {ok, []} = until_listed(),
    ?assertEqual({undefined, []}, {veche:whereis_name({tenants, a}), veche_tenant:running()}),
    Old = await(a),
    Old ! timeout,
    ?await({stopping, Old}),
    spawn_link(fun() -> Scene ! {served, veche:call({tenants, a}, fun erlang:self/0, infinity)} end),
    until(fun() -> lists:keymember('$gen_call', 1, element(2, process_info(Old, messages))) end),
    Old ! go,
    {served, Next} = ?await({served, _}),
    ?assertMatch(Pid when Pid =:= Next andalso Pid =/= Old, await(a)),
    Stopping = await(b),
    Receipt = veche_receipt:ask(Stopping),
    Stopping ! timeout,
    runs([a]),
    ?assertNot(veche_receipt:may_have_read(Receipt)),
    ?assertEqual({ok, []}, veche:keys(tenants)).

%% Goal: with on_demand, the caller of a child that cannot start gets the reason, and each call tries it once.
-spec unknown() -> ok.
unknown() ->
    Starts = counters:new(1, []),
    Start = fun(Result) -> counters:add(Starts, 1, 1), Result end,
    Child = fun(Result) -> #{id => Result, start => {erlang, apply, [Start, [Result]]}} end,
    ok = veche_tenant:run(#{on_demand => true, child => Child}),
    ?assertExit({{failed_to_start_child, unknown}, _}, veche:call({tenants, {error, unknown}}, hello, ?HANG)),
    ?assertEqual({error, {failed_to_start_child, ignore}}, veche:await({tenants, ignore}, ?HANG)),
    ok = veche_tenant:stop(),
    ?assertEqual(2, counters:get(Starts, 1)).

%% Goal: a request is never handled twice, whatever reason its handler exits with. One that a child has certainly
%% missed may be repeated.
-spec once() -> ok.
once() ->
    Handled = counters:new(1, []),
    Failing = fun(Reason) -> fun() -> counters:add(Handled, 1, 1), exit(Reason) end end,
    lists:foreach(
        fun(OnDemand) ->
            run(#{on_demand => OnDemand, crash_pause => 0, keys => fun() -> [a] end}, #{}, fun(_, _) -> ok end),
            [
                ?assertExit({Reason, _}, veche:call({tenants, a}, Failing(Reason), ?HANG))
             || Reason <- [noproc, {shutdown, idle}, normal]
            ],
            {ok, {_Shard, Pid} = Found} = veche_search:reach({tenants, a}, infinity),
            exit(Pid, kill),
            ?assert(veche_shard:was_gone(Found, ?HANG)),
            veche_tenant:stop()
        end,
        [false, true]
    ),
    ?assertEqual(6, counters:get(Handled, 1)).

%% Goal: the calls for a name work for a key: via, also as a child's own name, subscribe for two keys of one shard, and
%% a delete under its term.
-spec names() -> ok.
names() ->
    [One, Other | _] = [{tenants, K} || K <- keys_of(1)],
    Named = fun(Key) -> #{id => Key, start => {gen_event, start_link, [{via, veche, {tenants, Key}}]}} end,
    Child = fun(Key) -> veche_trees:supervisor([Named(Key)]) end,
    ok = veche_tenant:run(#{child => Child}),
    ok = veche:add_keys(tenants, [element(2, One)]),
    {ok, _} = veche:await(One, ?HANG),
    ?assertEqual([], gen_event:which_handlers({via, veche, One})),
    [ok = veche:subscribe(Name) || Name <- [One, Other]],
    [?await({veche, Name, {members, [_]}}) || Name <- [One, Other]],
    ok = veche:unsubscribe(One),
    {ok, Term} = veche:term(One),
    ?assertEqual([ok, ok, {ok, undefined}], [veche:put(Term, k, v), veche:delete(Term, k), veche:get(k)]),
    ok = veche:put(Term, k, v),
    ok = veche:end_term(One),
    Token = veche:token(Term),
    (fun Next() ->
        {veche, Other, {members, Members}} = ?await({veche, Other, _}),
        lists:any(fun({Later, _}) -> Later > Token end, Members) orelse Next()
    end)(),
    ?assertEqual({{error, deposed}, {ok, <<"v">>}}, {veche:delete(Term, k), veche:get(k)}),
    ?assertEqual(none, receive {veche, One, Event} -> Event after 0 -> none end),
    ?assertEqual({error, not_started}, veche:add_keys(misspelt, [1])).

%% Goal: the older forms of a stored list are converted, and no key starts while its own election has a master.
%% Method: the scene stores each form for one shard, and holds the elections of their keys.
-spec forms() -> ok.
forms() ->
    [[One, Removed | _], [Moving | _]] = [keys_of(N) || N <- [1, 2]],
    Lists = [
        {"tenants.keys.1", {1, #{One => {1, present}, Removed => {2, removed}}}},
        {"tenants.keys.2", {moving, #{Moving => {1, present}}}}
    ],
    [{ok, ok} = veche:trans(old, fun(T) -> veche:put(T, Key, term_to_binary(Form)) end, ?HANG) || {Key, Form} <- Lists],
    Scene = self(),
    Hold = fun() -> Scene ! {holding, self()}, receive go -> ok end end,
    Holders = [spawn_link(veche, trans, [{tenants, Key}, Hold, ?HANG]) || Key <- [One, Moving]],
    [?await({holding, Holder}) || Holder <- Holders],
    run(#{}, #{}, fun(_, _) -> ok end),
    ?await(#{event := set_waiting}),
    until(fun() -> veche_tenant:shards(tenants) =:= 30 end),
    ?assertEqual([], veche_tenant:running()),
    [Holder ! go || Holder <- Holders],
    runs(lists:sort([One, Moving])),
    ?assertEqual([{ok, term_to_binary({2, [K]})} || K <- [One, Moving]], [veche:get(Key) || {Key, _} <- Lists]).

%% Runs the set with children that call `Work' when they start and stop.
run(Options, Spec, Work) ->
    ok = veche_tenant:run(Options#{child => fun(Key) -> maps:merge(Spec, spec(Key, Work)) end}).

spec(Key, Work) -> #{id => Key, start => {?MODULE, start_link, [Key, Work]}}.

%% Returns a supervisor whose worker has the key's name. The options other than `work' are those of that worker.
below(Key, #{work := Work} = Options) ->
    Start = {gen_server, start_link, [{via, veche, {tenants, Key}}, ?MODULE, {Key, Work}, []]},
    veche_trees:supervisor([(maps:remove(work, Options))#{id => Key, start => Start}]).

%% Returns some keys of a shard.
keys_of(N) -> [Key || Key <- lists:seq(1, 1000), veche_place:index(Key) =:= N].

runs(Keys) -> until(fun() -> veche_tenant:running() =:= Keys end).

until_listed() ->
    until(fun() -> veche_tenant:shards(tenants) =:= 32 end),
    veche:keys(tenants).

await(Key) ->
    {ok, Pid} = veche:await({tenants, Key}, ?HANG),
    Pid.

-spec log(logger:log_event(), logger:handler_config()) -> term().
log(#{msg := {report, Report}}, #{config := Scene}) -> Scene ! Report;
log(_Event, _Config) -> ok.

-spec start_link(term(), fun()) -> gen_server:start_ret().
start_link(Key, Work) -> gen_server:start_link(?MODULE, {Key, Work}, []).

-spec init({term(), fun()}) -> {ok, {term(), fun()}}.
init({Key, Work} = S) ->
    process_flag(trap_exit, true),
    Work(start, Key),
    {ok, S}.

-spec handle_call(fun(), gen_server:from(), State) -> {reply, term(), State}.
handle_call(Fun, _From, S) -> {reply, Fun(), S}.

-spec handle_cast(fun(), State) -> {noreply, State}.
handle_cast(Fun, S) ->
    Fun(),
    {noreply, S}.

-spec handle_info(timeout, State) -> {stop, {shutdown, idle}, State}.
handle_info(timeout, S) -> {stop, {shutdown, idle}, S}.

-spec terminate(term(), {term(), fun()}) -> term().
terminate(_Reason, {Key, Work}) -> Work(stop, Key).
