%% @private
%% @doc Finds a master's process, waits for one, and calls it.
%%
%% If the directory has no master, the connected nodes are asked. That finds a master whose announcement is
%% still under way.
-module(veche_search).

-export([find/1, await/2, call/3]).

%% How long a search waits for a node.
-define(SEARCH_MS, 1000).
%% How long before its end a call begins to look for the cause of its failure.
-define(CAUSE_MS, 2000).

-type deadline() :: integer() | infinity.

-spec find(veche:name()) -> pid() | undefined.
find(Name) ->
    case veche_directory:lookup(Name) of
        Pid when is_pid(Pid) -> Pid;
        Key -> search(Key, infinity)
    end.

-spec await(binary(), timeout()) -> {ok, pid()} | {error, timeout}.
await(Key, Timeout) ->
    confirmed(Key, local, deadline(Timeout)).

%% @doc Sends the request once. It could not be taken back from a frozen master, so the master first confirms
%% its term. That also makes its keeper wait a moment before it shuts the child down.
-spec call(binary(), term(), timeout()) -> {ok, Reply :: term()} | {error, Reason :: term()}.
call(Key, Request, Timeout) ->
    Deadline = deadline(Timeout),
    case reached(Key, Deadline) of
        {ok, Pid} ->
            try
                {ok, gen_server:call(Pid, Request, left(Deadline))}
            catch
                exit:{Reason, {gen_server, call, _}} -> {error, Reason}
            end;
        {error, _} = Error ->
            Error
    end.

%% Before the time is up, it asks the cluster whether there is a master that this node cannot see.
-spec reached(binary(), deadline()) -> {ok, pid()} | {error, no_master | {not_connected, binary()}}.
reached(Key, infinity) ->
    confirmed(Key, called, infinity);
reached(Key, Deadline) ->
    case confirmed(Key, called, Deadline - min(?CAUSE_MS, left(Deadline) div 2)) of
        {ok, _} = Found ->
            Found;
        {error, timeout} ->
            Cause = cause(Key, left(Deadline) div 2),
            case confirmed(Key, called, Deadline) of
                {ok, _} = Found -> Found;
                {error, timeout} -> {error, Cause}
            end
    end.

%% A master's value is the name of its node, unless the user has set another. With listed voters, the package itself
%% connects the nodes.
-spec cause(binary(), non_neg_integer()) -> no_master | {not_connected, binary()}.
cause(Key, Ms) ->
    Asks =
        lists:member(veche_app:mode(), [store, ephemeral, endpoints]) andalso veche_registry:lookup(Key) =:= undefined,
    case Asks andalso (catch veche_service:members(Key, Ms)) of
        {ok, [{_Token, Value} | _]} ->
            Nodes = [atom_to_binary(Node) || Node <- nodes(connected) ++ [node() || is_alive()]],
            IsNode = binary:match(Value, <<"@">>) =/= nomatch,
            case lists:member(Value, Nodes) orelse (not IsNode andalso nodes(connected) =/= []) of
                true -> no_master;
                false -> {not_connected, Value}
            end;
        _ ->
            no_master
    end.

search(Key, Deadline) ->
    case veche_registry:lookup(Key) of
        {_Term, _Keeper, _Holder} ->
            veche_registry:local(Key);
        undefined ->
            Found = ask(lists:filter(fun veche_directory:answering/1, nodes(connected)), local, Key, Deadline),
            _ = is_pid(Found) andalso veche_directory:greet(node(Found)),
            Found
    end.

%% Waits for a process whose own node says that it is the master, by that function of veche_registry.
-spec confirmed(binary(), local | called, deadline()) -> {ok, pid()} | {error, timeout}.
confirmed(Key, Function, Deadline) ->
    Listed =
        case veche_directory:lookup(Key) of
            Key -> search(Key, Deadline);
            Announced -> Announced
        end,
    Found =
        if
            Listed =:= undefined -> undefined;
            node(Listed) =:= node() -> veche_registry:Function(Key);
            true -> ask([node(Listed)], Function, Key, Deadline)
        end,
    case {Found, left(Deadline)} of
        {undefined, 0} ->
            {error, timeout};
        {undefined, Ms} ->
            veche_directory:await(Key, Ms),
            confirmed(Key, Function, Deadline);
        {Pid, _} ->
            {ok, Pid}
    end.

%% Each node is asked by a process of its own, since a full connection suspends the sender.
ask([], _Function, _Key, _Deadline) ->
    undefined;
ask(Nodes, Function, Key, Deadline) ->
    Alias = alias(),
    Askers = [spawn(fun() -> Alias ! {Alias, remote(Node, Function, Key)} end) || Node <- Nodes],
    Found = first(Alias, length(Nodes), min(Deadline, deadline(?SEARCH_MS))),
    unalias(Alias),
    lists:foreach(fun(Asker) -> exit(Asker, kill) end, Askers),
    flush(Alias),
    Found.

remote(Node, Function, Key) ->
    try
        erpc:call(Node, veche_registry, answer, [Function, Key, veche_origin:own()], ?SEARCH_MS)
    catch
        %% The node is gone, silent, or without this module.
        _:_ -> undefined
    end.

first(_Alias, 0, _Deadline) ->
    undefined;
first(Alias, Left, Deadline) ->
    receive
        {Alias, undefined} -> first(Alias, Left - 1, Deadline);
        {Alias, Pid} -> Pid
    after left(Deadline) -> undefined
    end.

flush(Alias) ->
    receive
        {Alias, _} -> flush(Alias)
    after 0 -> ok
    end.

deadline(infinity) -> infinity;
deadline(Ms) -> veche_term:clock() + Ms.

left(infinity) -> infinity;
left(Deadline) -> max(0, Deadline - veche_term:clock()).
