%% @doc Scenes in which casts race with the exit of their child, for `veche_set_scenes:play/2'.
-module(veche_cast_scenes).

-export([between/0, late_down/0, quick_exit/0, heirs/0, kinds/0, plain_loop/0, late_sender/0, loop_spec/2]).
-export([init/1, callback_mode/0, handle_event/4, special/3, system_continue/3]).

-include("veche_test.hrl").

-import(veche_trees, [until/1]).
-import(veche_set_scenes, [run/3, await/1, below/2]).
-import(veche_key_scenes, [lingerer/1]).

%% Goal: if another message comes between a cast and its receipt, that cast is still handled once. Method: a request
%% rearranges its child's mailbox. In the last two cases, the server has taken the cast itself.
-spec between() -> ok.
between() ->
    Scene = self(),
    run(#{on_demand => true}, #{}, fun(_, _) -> ok end),
    Other = {'$gen_cast', fun() -> ok end},
    Taker = {'$gen_cast', fun() -> receive {'$gen_cast', Fun} -> Fun() end end},
    Cases = [
        {next, fun(Receipt, Cast) -> [Receipt, timeout, Cast] end},
        {next, fun(Receipt, Cast) -> [Receipt, Other, timeout, Cast] end},
        {same, fun(Receipt, Cast) -> [Receipt, Other, Cast, timeout] end},
        {same, fun(Receipt, {_, Fun}) -> Fun(), [Receipt, timeout] end},
        {same, fun(Receipt, Cast) -> [Receipt, Taker, Cast, timeout] end}
    ],
    Play = fun({Where, Arrange}) ->
        Old = await(a),
        Rearrange = fun() ->
            Scene ! busy,
            Receipt = ?await({system, _, _}),
            [self() ! Message || Message <- Arrange(Receipt, ?await({'$gen_cast', _}))]
        end,
        gen_server:cast(Old, Rearrange),
        ?await(busy),
        ok = veche:cast({tenants, a}, fun() -> Scene ! {handled, self()} end, ?HANG),
        veche_sweep:await([Old]),
        Next = veche:call({tenants, a}, fun erlang:self/0, ?HANG),
        ?assertEqual([map_get(Where, #{same => Old, next => Next})], handled())
    end,
    lists:foreach(Play, Cases).

%% Goal: the casts that an idle child has left come before later ones, even if its shard learns of the exit late.
%% Method: hold that signal back. The next process is a new child, or a worker that its supervisor has restarted.
-spec late_down() -> ok.
late_down() ->
    Scene = self(),
    Child = fun
        (child) -> veche_set_scenes:spec(child, lingerer(Scene));
        (worker) -> below(worker, #{work => lingerer(Scene)})
    end,
    ok = veche_tenant:run(#{on_demand => true, child => Child}),
    Play = fun(Key) ->
        Old = leave_a_cast(Key),
        Delay = fun(State) ->
            Old ! go,
            erlang:send_after(500, self(), ?await({holder, _, process, Old, _})),
            State
        end,
        sys:replace_state(veche_registry:local(veche_search:election({tenants, Key})), Delay, ?HANG),
        ok = veche:cast({tenants, Key}, fun() -> Scene ! {handled, later} end, ?HANG),
        ?assertEqual([Key, later], [element(2, ?await({handled, _})) || _ <- "12"])
    end,
    lists:foreach(Play, [child, worker]).

%% Goal: no cast is lost if the next child stops as idle too, while its shard is still handing them on.
%% Method: the first cast causes that exit, and there are too many for the shard to send without a break.
-spec quick_exit() -> ok.
quick_exit() ->
    {Scene, Numbers} = {self(), lists:seq(1, 9000)},
    run(#{on_demand => true}, #{}, fun(What, _) -> What =:= stop andalso get(lingers) =:= true andalso ?await(go) end),
    Old = await(a),
    Cast = fun(Fun) -> ok = veche:cast({tenants, a}, Fun, ?HANG) end,
    Cast(fun() -> put(lingers, true), exit({shutdown, idle}) end),
    Cast(fun() -> exit({shutdown, idle}) end),
    [Cast(fun() -> Scene ! {handled, N} end) || N <- Numbers],
    Old ! go,
    ?assertEqual(Numbers, [element(2, ?await({handled, _})) || _ <- Numbers]).

%% Goal: a shard that ends starts one more child for the casts that an idle one has left, and saves that one too. It
%% does not keep trying one that cannot start. Method: the idle children exit after the shards have begun to end, and
%% the successor of another one is still starting then.
-spec heirs() -> ok.
heirs() ->
    {Scene, Keys} = {self(), [child, worker, broken]},
    Work = fun
        (start, Key) -> (persistent_term:get(Key, fun erlang:self/0))();
        (stop, Key) -> Scene ! {saved, Key}, get(heir) =:= true orelse (lingerer(Scene))(stop, Key)
    end,
    Child = fun
        (worker) -> below(worker, #{work => Work, restart => transient, shutdown => ?HOUR});
        (Key) -> (veche_set_scenes:spec(Key, Work))#{shutdown => ?HOUR}
    end,
    ok = veche_tenant:run(#{on_demand => true, child => Child}),
    [Early | Idle] = lists:map(fun leave_a_cast/1, [starting | Keys]),
    [?await({saved, Key}) || Key <- [starting | Keys]],
    [persistent_term:put(Key, fun() -> put(heir, true) end) || Key <- [child, worker]],
    persistent_term:put(broken, fun() -> exit(broken) end),
    persistent_term:put(starting, fun() -> put(heir, true), Scene ! {starting, self()}, ?await(go) end),
    Early ! go,
    {starting, Starting} = ?await({starting, _}),
    Shard = veche_registry:local(veche_search:election({tenants, starting})),
    Stopper = spawn_link(fun veche_tenant:stop/0),
    until(fun() -> process_info(Shard, current_function) =:= {current_function, {veche_shard, drain, 4}} end),
    Starting ! go,
    [until(fun() -> lists:keymember('EXIT', 1, element(2, process_info(Pid, messages))) end) || Pid <- Idle],
    [Pid ! go || Pid <- Idle],
    [?await({What, Key}) || Key <- [child, worker, starting], What <- [handled, saved]],
    veche_sweep:await([Stopper]),
    ?assertMatch(#{keys := 1, key := broken}, ?await(#{event := casts_dropped})),
    ?assertEqual([], handled()).

%% Goal: each cast is handled once and in order, whatever kind of process keeps stopping as idle. Method: a server and
%% a state machine stop by timers of their own. For another server and a special process, a cast causes the exit.
-spec kinds() -> ok.
kinds() ->
    Starts = counters:new(16, []),
    Child = fun({Kind, N} = Key) ->
        counters:add(Starts, N, 1),
        case Kind of
            statem -> #{id => Key, start => {gen_statem, start_link, [?MODULE, [], []]}};
            special -> #{id => Key, start => {erlang, apply, [fun start_special/0, []]}};
            _ -> veche_set_scenes:spec(Key, fun(_, _) -> ok end)
        end
    end,
    ok = veche_tenant:run(#{on_demand => true, child => Child}),
    Kinds = lists:append(lists:duplicate(4, [server, statem, quitter, special])),
    Senders = [spawn_monitor(fun() -> send(Key, 1, Starts) end) || Key <- lists:zip(Kinds, lists:seq(1, 16))],
    [?assertEqual(normal, element(5, ?await({'DOWN', Monitor, _, _, _}))) || {_, Monitor} <- Senders],
    ok.

%% Sends casts in bursts, until the key has had 50 children.
send({Kind, Index} = Key, First, Starts) ->
    {Sender, Burst} = {self(), lists:seq(First, First + 19)},
    Work = fun(N) ->
        Sender ! {handled, N},
        case Kind of
            _ when Kind =:= server; Kind =:= statem -> erlang:send_after(rand:uniform(3), self(), timeout);
            _ -> N rem 7 =:= 0 andalso exit({shutdown, idle})
        end
    end,
    [ok = veche:cast({tenants, Key}, fun() -> Work(N) end, ?HANG) || N <- Burst],
    ?assertEqual(Burst, [element(2, ?await({handled, _})) || _ <- Burst]),
    counters:get(Starts, Index) < 50 andalso send(Key, First + 20, Starts).

%% Goal: without on_demand, a plain loop gets its casts and nothing else, and more than a child of on_demand may have.
-spec plain_loop() -> ok.
plain_loop() ->
    Scene = self(),
    ok = veche_tenant:run(#{child => fun(Key) -> loop_spec(Key, Scene) end, keys => fun() -> [a] end}),
    Numbers = lists:seq(1, 10100),
    [ok = veche:cast({tenants, a}, N, ?HANG) || N <- Numbers],
    ?assertEqual([{got, {'$gen_cast', N}} || N <- Numbers], [?await({got, _}) || _ <- Numbers]).

%% @doc Returns a child that is no server, and passes each message on.
-spec loop_spec(term(), pid() | {atom(), node()}) -> supervisor:child_spec().
loop_spec(Key, To) ->
    Loop = fun Loop() -> receive Message -> To ! {got, Message} end, Loop() end,
    #{id => Key, start => {erlang, apply, [fun() -> {ok, spawn_link(Loop)} end, []]}}.

%% Goal: a cast that is sent after the signal shutdown does not return ok. Method: while the child is in terminate/2,
%% give it the name again. A sender that was held up after its look-up has seen just that.
-spec late_sender() -> ok.
late_sender() ->
    {ok, _} = veche_trees:start_child(job, (veche_set_scenes:spec(job, lingerer(self())))#{shutdown => ?HOUR}),
    {ok, Child} = veche:await(job, ?HANG),
    {Term, Keeper, Child} = veche_registry:lookup(<<"job">>),
    ok = veche:resign(job),
    ?await({stopping, Child}),
    veche_registry:insert(Term, Keeper, Child),
    ?assertEqual({error, shutdown}, veche:cast(job, hello, ?HANG)).

%% Returns an idle child that waits in terminate/2, and has an unread cast.
leave_a_cast(Key) ->
    {Scene, Old} = {self(), await(Key)},
    Old ! timeout,
    ?await({stopping, Old}),
    ok = veche:cast({tenants, Key}, fun() -> Scene ! {handled, Key} end, ?HANG),
    Old.

handled() ->
    receive
        {handled, What} -> [What | handled()]
    after 0 -> []
    end.

-spec init([]) -> {ok, on, []}.
init([]) -> {ok, on, []}.

-spec callback_mode() -> handle_event_function.
callback_mode() -> handle_event_function.

-spec handle_event(cast | info, fun() | timeout, on, []) -> keep_state_and_data | {stop, {shutdown, idle}}.
handle_event(cast, Fun, on, []) ->
    Fun(),
    keep_state_and_data;
handle_event(info, timeout, on, []) ->
    {stop, {shutdown, idle}}.

start_special() -> {ok, proc_lib:spawn_link(?MODULE, special, [self(), [], []])}.

%% @doc A special process, whose debug events do not show its casts.
-spec special(pid(), [sys:dbg_opt()], []) -> no_return().
special(Parent, Debug, []) ->
    receive
        {system, From, Request} ->
            sys:handle_system_msg(Request, From, Parent, ?MODULE, Debug, []);
        {'$gen_cast', Fun} ->
            Next = sys:handle_debug(Debug, fun(_, _, _) -> ok end, ?MODULE, {in, work, someone}),
            Fun(),
            special(Parent, Next, [])
    end.

-spec system_continue(pid(), [sys:dbg_opt()], []) -> no_return().
system_continue(Parent, Debug, []) -> special(Parent, Debug, []).
