%% @private
%% @doc Turns the settings `nodes' and `port' into the names and addresses of voters.
%%
%% Nodes of different releases must agree on these, so the rules never change. A voter's name and port depend on
%% its own node name alone, and not on the list.
-module(veche_voters).

-export([read/2, unlisted/2, collide/2, check_kinds/2, is_loopback/1, address/1]).

-export_type([t/0]).

-type t() :: #{node := node(), name := binary(), host := binary(), port := inet:port_number()}.

%% The ports lie below those of Kubernetes' services, and those that Linux and macOS take for outgoing connections.
-define(PORT_MIN, 20000).
-define(PORTS, 10000).
%% The steward's limits.
-define(VOTERS_MAX, 15).
-define(NAME_MAX, 249).

%% @doc Returns the voters in the order of their nodes. Throws if a setting is wrong.
-spec read(Nodes :: term(), Ports :: term()) -> [t(), ...].
read(Listed, Ports) ->
    Nodes = lists:sort([node_name(nodes, Item) || Item <- items(Listed)]),
    _ = [refuse("nodes has ~ts twice", [Node]) || Node <- Nodes -- lists:usort(Nodes)],
    _ = length(Nodes) =< ?VOTERS_MAX orelse
        refuse("nodes has ~b voters; list three or five, and the others take part without a vote", [length(Nodes)]),
    Given = ports(Ports, Nodes),
    check_spelling(maps:keys(Given) -- Nodes, Nodes -- maps:keys(Given)),
    Voters = [voter(Node, Given) || Node <- Nodes],
    _ = [check_apart(A, B) || A <- Voters, B <- Voters, map_get(node, A) < map_get(node, B)],
    Voters.

%% @doc Returns the voter that a node would be if it were listed.
-spec unlisted(node(), Ports :: term()) -> t().
unlisted(Node, Ports) -> voter(Node, ports(Ports, [Node])).

%% @doc Returns whether two voters would listen at the same address.
-spec collide(t(), t()) -> boolean().
collide(A, B) -> map_get(port, A) =:= map_get(port, B) andalso machine(A) =:= machine(B).

%% @doc Throws unless this node and the voters all have long names, or all short ones. An IPv6 address can be either.
-spec check_kinds([t()], node()) -> ok.
check_kinds(Voters, Own) ->
    Nodes = [Node || Node <- [Own | [N || #{node := N} <- Voters]], not has(host(Node), <<":">>)],
    case lists:partition(fun(Node) -> has(host(Node), <<".">>) end, Nodes) of
        {[Long | _], [Short | _]} ->
            refuse(
                "this node is ~ts, and Erlang cannot connect the long name ~ts with the short name ~ts; "
                "start each node under its name in nodes. A long name takes -name, "
                "or RELEASE_DISTRIBUTION=name and RELEASE_NODE",
                [Own, Long, Short]
            );
        _ ->
            ok
    end.

%% @doc Returns whether the voter listens on loopback only. Like the steward, it resolves no name.
-spec is_loopback(t()) -> boolean().
is_loopback(#{host := Host}) ->
    case inet:parse_strict_address(binary_to_list(Host)) of
        {ok, {127, _, _, _}} -> true;
        {ok, Address} -> Address =:= {0, 0, 0, 0, 0, 0, 0, 1};
        {error, _} -> Host =:= <<"localhost">>
    end.

-spec address(t()) -> binary().
address(#{host := Host, port := Port}) ->
    case has(Host, <<":">>) of
        true -> <<"[", Host/binary, "]:", (integer_to_binary(Port))/binary>>;
        false -> <<Host/binary, ":", (integer_to_binary(Port))/binary>>
    end.

%% A text is a list with commas, as it comes from a variable.
-spec items(term()) -> [term(), ...].
items(Listed) ->
    try
        case is_binary(Listed) orelse io_lib:printable_unicode_list(Listed) of
            true -> [_ | _] = string:lexemes(veche_line:word(Listed), ", \t\n");
            false -> [_ | _] = [Item || Item <- Listed]
        end
    catch
        error:_ -> refuse("nodes is ~0tp; it must be a list of node names, such as ['app@10.0.0.1']", [Listed])
    end.

-spec node_name(nodes | port, term()) -> node().
node_name(Setting, Item) ->
    try
        Text = veche_line:word(Item),
        {match, [Host]} = re:run(Text, "^[\\w-]+@([\\w.:-]+)\\z", [{capture, all_but_first, list}]),
        _ = lists:member($:, Host) andalso ({ok, _} = inet:parse_ipv6strict_address(Host)),
        binary_to_atom(Text)
    catch
        error:_ ->
            refuse("~s has ~0tp, which is no node name of the form 'app@10.0.0.1', without a port", [Setting, Item])
    end.

-spec ports(term(), [node()]) -> #{node() => inet:port_number()}.
ports(Unset, _Nodes) when Unset =:= undefined; Unset =:= nil ->
    #{};
ports(Port, Nodes) when is_integer(Port) ->
    ports(maps:from_keys(Nodes, Port), Nodes);
ports(Ports, Nodes) when is_map(Ports) ->
    ports(maps:to_list(Ports), Nodes);
ports([{_, _} | _] = Pairs, _Nodes) when length(Pairs) > 0 ->
    maps:from_list([port(Pair) || Pair <- Pairs]);
ports(Other, _Nodes) ->
    refuse("port is ~0tp; it must be a number, or a map from nodes to numbers", [Other]).

-spec port(term()) -> {node(), inet:port_number()}.
port({Name, Port}) when is_integer(Port), Port > 0, Port < 65536 ->
    {node_name(port, Name), Port};
port(Other) ->
    refuse("port has ~0tp; a port is a number from 1 to 65535", [Other]).

%% The map may keep the nodes that have left the list. A misspelt name differs in that it leaves a listed node out.
-spec check_spelling(Unlisted :: [node()], WithoutPort :: [node()]) -> ok.
check_spelling([Unlisted | _], [Listed | _]) ->
    refuse(
        "port names ~ts, which is not in nodes, and has no port for ~ts; correct or remove that name, "
        "or name the port of every listed node",
        [Unlisted, Listed]
    );
check_spelling(_Unlisted, _WithoutPort) ->
    ok.

%% Two nodes of one host differ before the @, whether they are of one application or of two.
-spec voter(node(), #{node() => inet:port_number()}) -> t().
voter(Node, Ports) ->
    [Local, Host] = binary:split(atom_to_binary(Node), <<"@">>),
    Port = maps:get(Node, Ports, ?PORT_MIN + erlang:crc32(Local) rem ?PORTS),
    #{node => Node, name => name(<<Local/binary, ".", Host/binary>>), host => Host, port => Port}.

%% A name that would not fit into a certificate is shortened, and gets a checksum.
-spec name(binary()) -> binary().
name(Text) ->
    Fits = re:run(Text, "^[[:alnum:]]([\\w-]|\\.(?!\\.))*[[:alnum:]]\\z") =/= nomatch,
    case Fits andalso byte_size(Text) =< ?NAME_MAX of
        true ->
            Text;
        false ->
            Parts = [Part || Part <- re:split(string:slice(Text, 0, 200), "[^[:alnum:]]"), Part =/= <<>>],
            iolist_to_binary(lists:join($-, Parts ++ [integer_to_binary(erlang:crc32(Text), 16)]))
    end.

-spec check_apart(t(), t()) -> ok.
check_apart(A, #{port := Port} = B) ->
    _ = collide(A, B) andalso
        refuse(
            "~ts and ~ts would both listen at ~ts; give one of them another port, as in {port, #{~0tp => ~b}}",
            [map_get(node, A), map_get(node, B), address(B), map_get(node, B), Port rem 65535 + 1]
        ),
    ok.

-spec machine(t()) -> string() | inet:ip_address().
machine(#{host := Host}) ->
    Name = string:lowercase(binary_to_list(Host)),
    case inet:parse_strict_address(Name) of
        {ok, Address} -> Address;
        {error, _} when Name =:= "localhost" -> {127, 0, 0, 1};
        {error, _} -> Name
    end.

-spec host(node()) -> binary().
host(Node) -> lists:last(binary:split(atom_to_binary(Node), <<"@">>)).

-spec has(binary(), binary()) -> boolean().
has(Text, Part) -> binary:match(Text, Part) =/= nomatch.

-spec refuse(io:format(), [term()]) -> no_return().
refuse(Format, Args) -> veche_config:refuse(bad_nodes, Format, Args).
