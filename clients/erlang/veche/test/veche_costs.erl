%% @doc Times a set of idle singletons, and the same number of global names, for a test in test/clients.
%%
%% Each function that returns a number has waited until this node runs that many processes, and gives the CPU time of
%% all nodes in milliseconds. It prints a line for each tenth of them.
-module(veche_costs).

-export([run/0, add/1, start/1, take_over/2, register/1, take_names/2, start_link/0]).

-spec run() -> ok.
run() ->
    Child = fun(Key) -> #{id => Key, start => {?MODULE, start_link, []}} end,
    Set = veche:child_spec(#{set => idle, child => Child, spread => false}),
    {ok, Tree} = supervisor:start_link({local, tree}, veche_trees, {0, [Set]}),
    unlink(Tree),
    ok.

-spec add(pos_integer()) -> integer().
add(Count) -> timed(Count, fun() -> ok = veche:add_keys(idle, lists:seq(1, Count), infinity) end).

-spec start(pos_integer()) -> integer().
start(Count) -> timed(Count, fun run/0).

-spec take_over(node(), pos_integer()) -> integer().
take_over(Node, Count) -> timed(Count, fun() -> erpc:cast(Node, gen_server, stop, [tree]) end).

-spec register(pos_integer()) -> integer().
register(Count) -> timed(Count, fun() -> [spawn(fun() -> hold(Key) end) || Key <- lists:seq(1, Count)] end).

%% @doc Has a process wait for each global name, and ends the holders on another node.
-spec take_names(node(), pos_integer()) -> integer().
take_names(Node, Count) ->
    Holders = [{Key, global:whereis_name(Key)} || Key <- lists:seq(1, Count)],
    _ = [spawn(fun() -> succeed(Key, Holder) end) || {Key, Holder} <- Holders, node(Holder) =:= Node],
    timed(Count, fun() -> [exit(Holder, kill) || {_, Holder} <- Holders] end).

-spec succeed(integer(), pid()) -> ok.
succeed(Key, Holder) ->
    Monitor = monitor(process, Holder),
    receive
        {'DOWN', Monitor, _, _, _} -> hold(Key)
    end.

-spec hold(integer()) -> ok.
hold(Key) ->
    case global:register_name(Key, self()) of
        yes -> idle();
        no -> hold(Key)
    end.

-spec start_link() -> {ok, pid()}.
start_link() -> {ok, spawn_link(fun idle/0)}.

-spec idle() -> ok.
idle() ->
    _ = [Timer ! started || Timer <- [whereis(?MODULE)], is_pid(Timer)],
    timer:sleep(infinity).

-spec timed(pos_integer(), fun(() -> term())) -> integer().
timed(Count, Begin) ->
    true = register(?MODULE, self()),
    Began = cpu_time(),
    _ = spawn_link(Begin),
    Await = fun(N) -> receive started -> N * 10 rem Count =:= 0 andalso io:format("a tenth~n") end end,
    lists:foreach(Await, lists:seq(1, Count)),
    true = unregister(?MODULE),
    cpu_time() - Began.

-spec cpu_time() -> integer().
cpu_time() -> lists:sum([Ms || {ok, {Ms, _}} <- erpc:multicall([node() | nodes()], erlang, statistics, [runtime])]).
