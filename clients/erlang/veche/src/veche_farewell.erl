%% @private
%% @doc Lets a voter stop without taking the quorum from singletons that have yet to save.
%%
%% A voter asks the others only after its own origin says `drained'. So of voters that stop together, each one that the
%% quorum depends on sees that.
%%
%% A voter of the setting `peers' that a node has never met may be another program, or lack a connection. So it counts
%% as staying.
-module(veche_farewell).

-export([bid/1, rest/2, is_needed/3]).

%% How long a node may take to answer, and how long the jobs of the other nodes may take to end.
-define(ASK_MS, 2000).
-define(REST_MS, 20000).

%% The origins of the nodes that have answered.
-type survey() :: #{node() => veche_origin:t()}.

%% @doc If the quorum leaves with this voter, has the other nodes end their jobs in good order, and waits for that.
-spec bid(Others :: [veche_origin:voter()]) -> ok.
bid(Others) ->
    Voters = survey(Others),
    case 2 * staying(Others, Voters) > 1 + length(Others) of
        true ->
            ok;
        false ->
            Asked = maps:keys(maps:merge(Voters, survey(nodes() -- Others))),
            Answers = ask(Asked, {?MODULE, rest, [veche_origin:own(), whereis(veche_sup)]}, ?REST_MS),
            _ = [veche_events:emit(quorum_left, #{node => Node}) || {Node, late} <- Answers],
            ok
    end.

%% @doc Runs on each other node. Nodes of other releases call it, so its arguments must stay.
-spec rest(Voter :: veche_origin:t(), Until :: pid()) -> ok.
rest(Voter, Until) ->
    #{mode := Mode} = Own = veche_origin:own(),
    Voters = [node() || Mode =:= peers] ++ veche_app:others(),
    Agrees =
        veche_origin:share_cluster(Voter, Own) andalso
            is_needed(node(Until), Voters, (survey(Voters))#{node() => Own}),
    Jobs = [Job || Agrees, Job <- veche_steward:rest(Until)],
    _ = Jobs =:= [] orelse veche_events:emit(quorum_leaving, #{node => node(Until)}),
    lists:foreach(fun({Keeper, Term}) -> veche_keeper:await_end(Keeper, Term) end, Jobs).

%% @doc Returns whether the quorum leaves with a voter, by this node's list and survey. The voter itself may have an
%% older list, or may not reach all that stay.
-spec is_needed(Voter :: node(), Voters :: [veche_origin:voter()], survey()) -> boolean().
is_needed(Voter, Voters, Survey) ->
    Unmet = [Name || Name <- Voters, is_binary(Name)],
    lists:member(Voter, Voters) andalso 2 * (staying(Voters -- [Voter], Survey) + length(Unmet)) =< length(Voters).

-spec staying([veche_origin:voter()], survey()) -> non_neg_integer().
staying(Voters, Survey) ->
    length([Origin || Origin <- maps:values(maps:with(Voters, Survey)), not is_map_key(drained, Origin)]).

-spec survey([veche_origin:voter()]) -> survey().
survey(Nodes) ->
    Connected = [Node || Node <- Nodes, lists:member(Node, nodes(connected))],
    maps:from_list([{Node, Origin} || {Node, {ok, #{} = Origin}} <- ask(Connected, {veche_origin, own, []}, ?ASK_MS)]).

%% Each node is asked by a process of its own, since a full connection suspends the sender.
-spec ask([node()], {module(), atom(), [term()]}, pos_integer()) -> [{node(), {ok, term()} | failed | late}].
ask(Nodes, Call, Ms) ->
    Deadline = veche_search:deadline(Ms),
    Askers = [{Node, spawn_monitor(erlang, apply, [fun asker/2, [Node, Call]])} || Node <- Nodes],
    [{Node, answer(Asker, Deadline)} || {Node, Asker} <- Askers].

-spec asker(node(), {module(), atom(), [term()]}) -> no_return().
asker(Node, {Module, Function, Args}) ->
    try erpc:call(Node, Module, Function, Args) of
        Result -> exit({ok, Result})
    catch
        %% The node is gone, or without the application or this function.
        _:_ -> exit(failed)
    end.

-spec answer({pid(), reference()}, veche_search:deadline()) -> {ok, term()} | failed | late.
answer({Pid, Monitor}, Deadline) ->
    receive
        {'DOWN', Monitor, process, _, Answer} -> Answer
    after veche_search:left(Deadline) ->
        demonitor(Monitor, [flush]),
        exit(Pid, kill),
        late
    end.
