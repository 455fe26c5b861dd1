%% @private
%% @doc Keeps this node connected to one of the setting `nodes', so that calls find the master.
%%
%% Connecting within a look-up would make it wait for a lost machine. Nodes that are not listed connect to the listed
%% ones, and `global' then connects them with each other.
-module(veche_mesh).

-export([start_link/1, loop/2]).

%% The pause between two attempts doubles within these bounds.
-define(PAUSE_MIN_MS, 50).
-define(PAUSE_MAX_MS, 3200).

-spec start_link(node()) -> {ok, pid()}.
start_link(Node) ->
    {ok, proc_lib:spawn_link(?MODULE, loop, [Node, ?PAUSE_MIN_MS])}.

-spec loop(node(), pos_integer()) -> no_return().
loop(Node, Pause) ->
    case net_kernel:connect_node(Node) of
        true ->
            %% Unlike monitor_node/2, this does not fail if the distribution has been stopped meanwhile.
            ok = net_kernel:monitor_nodes(true, [{node_type, all}]),
            _ = lists:member(Node, nodes(connected)) andalso await_down(Node),
            ok = net_kernel:monitor_nodes(false, [{node_type, all}]),
            timer:sleep(?PAUSE_MIN_MS),
            ?MODULE:loop(Node, ?PAUSE_MIN_MS);
        _ ->
            timer:sleep(Pause),
            ?MODULE:loop(Node, min(2 * Pause, ?PAUSE_MAX_MS))
    end.

-spec await_down(node()) -> true.
await_down(Node) ->
    receive
        {nodedown, Node, _} -> true;
        _ -> await_down(Node)
    end.
