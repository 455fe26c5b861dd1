%% @private
%% @doc Turns the setting `nodes' into the settings that it stands for.
-module(veche_nodes).

-export([derive/3, variables/1]).

-type facts() :: #{others := [node()], cookie := boolean(), notes := [veche_config:note()]}.
-type settings() :: [{atom(), term()}].
%% A node that has left the list still runs its voter, since the cluster may need that vote to change its members.
-type role() :: {listed, veche_voters:t()} | {leaving, veche_voters:t(), Address :: settings()} | client.

%% @doc Returns no settings if `nodes' is unset. `Named' are the flags for which there are other settings.
%% `Env' has `data_dir' only if a setting or a flag names one. Throws if a setting is wrong.
-spec derive(Env :: #{atom() => term()}, Named :: [binary()], node()) -> {#{atom() => term()}, facts()}.
derive(#{nodes := Listed} = Env, Named, Node) when Listed =/= undefined, Listed =/= nil ->
    check_alone(Named),
    Voters = veche_voters:read(Listed, maps:get(port, Env, undefined)),
    check_distribution(Node),
    veche_voters:check_kinds(Voters, Node),
    Role = role(Node, Voters, Env, Named),
    Secret = [{secret, secret([Own || {leaving, Own, _} <- [Role]] ++ Voters)} || not has_keys(Named)],
    {Settings, Note} = part(Role, Voters, Named),
    {maps:from_list(Secret ++ Settings), #{
        others => [Other || #{node := Other} <- Voters, Other =/= Node],
        cookie => Secret =/= [],
        notes => [Note | [{two_voters, #{}} || length(Voters) =:= 2]]
    }};
derive(#{port := Port}, _Named, _Node) when Port =/= undefined, Port =/= nil ->
    veche_config:refuse(bad_nodes, "the setting port needs the setting nodes; peers has its ports in the list", []);
derive(#{}, _Named, _Node) ->
    {#{}, #{others => [], cookie => false, notes => []}}.

%% @doc Returns the steward's variables for the settings that {@link derive/3} has returned.
-spec variables(#{atom() => term()}) -> [{string(), string()}].
variables(Derived) when map_size(Derived) =:= 0 ->
    [];
variables(Derived) ->
    Files = [File || is_map_key(peers, Derived), File <- veche_home:floor_file(veche_cookie:tag(erlang:get_cookie()))],
    [{"VECHE_LIST", "nodes"}] ++
        [{"VECHE_FLOOR_FILE", File} || File <- Files] ++
        [{"VECHE_RELEASE", Name} || Name <- veche_home:release_name()].

-spec check_alone([binary()]) -> ok.
check_alone(Named) ->
    Rivals = [local, store, witness, peers, endpoints, join, name],
    case [Key || Key <- Rivals, lists:member(atom_to_binary(Key), Named)] of
        [] ->
            ok;
        [Key | _] ->
            logger:error("veche: nodes says who the voters are, so it excludes ~s; remove one of the two", [Key]),
            throw({conflicting_settings, [nodes, Key]})
    end.

-spec check_distribution(node()) -> ok.
check_distribution(nonode@nohost) ->
    veche_config:refuse(
        not_distributed,
        "the setting nodes needs a node name, and this node has none; start it with -name or -sname. In a release, "
        "use rpc in place of eval. For development and tests, replace nodes by local",
        []
    );
check_distribution(_Node) ->
    ok.

%% The steward refuses an empty secret in a variable, so that a failed expansion is noticed.
-spec has_keys([binary()]) -> boolean().
has_keys(Named) ->
    Flags = [<<"secret">>, <<"secret-file">>, <<"tls">>, <<"insecure-i-understand">>],
    lists:any(fun(Flag) -> lists:member(Flag, Named) end, Flags) orelse
        os:getenv("VECHE_SECRET") =/= false orelse
        os:getenv("VECHE_SECRET_FILE") =/= false orelse
        os:getenv("VECHE_TLS", "") =/= "".

-spec secret([veche_voters:t()]) -> binary().
secret(Voters) ->
    _ = lists:all(fun veche_voters:is_loopback/1, Voters) orelse veche_cookie:check(erlang:get_cookie()),
    veche_cookie:secret(erlang:get_cookie()).

-spec role(node(), [veche_voters:t()], #{atom() => term()}, [binary()]) -> role().
role(Node, Voters, Env, Named) ->
    case [Voter || #{node := N} = Voter <- Voters, N =:= Node] of
        [Own] ->
            {listed, Own};
        [] ->
            #{name := Name} = Own = veche_voters:unlisted(Node, maps:get(port, Env, undefined)),
            Paths = lists:sublist([Set || #{data_dir := Set} <- [Env]] ++ veche_home:path(Node), 1),
            hd([leaving(Own, Path, Voters, Named) || Path <- Paths, veche_vote:is_of(Name, Path)] ++ [client])
    end.

%% The list no longer tells the steward its address. A voter whose address has gone to a listed node cannot run.
-spec leaving(veche_voters:t(), file:filename_all(), [veche_voters:t()], [binary()]) -> role().
leaving(Own, Directory, Voters, Named) ->
    Told = veche_vote:has_address(Directory) orelse lists:member(<<"advertise-peer">>, Named),
    case not Told andalso lists:any(fun(Voter) -> veche_voters:collide(Own, Voter) end, Voters) of
        true -> client;
        false -> {leaving, Own, [{advertise_peer, veche_voters:address(Own)} || not Told]}
    end.

%% A client uses the voters' peer ports. It has the same settings as they, so it drops the directory.
-spec part(role(), [veche_voters:t()], [binary()]) -> {settings(), veche_config:note()}.
part(client, Voters, _Named) ->
    Endpoints = [veche_voters:address(Voter) || Voter <- Voters],
    {[{endpoints, Endpoints}, {data_dir, undefined}], {not_listed, #{peers => peers(Voters)}}};
part({listed, #{name := Name, port := Port} = Own}, Voters, Named) ->
    {voter(Own, Voters, Named), {voting, #{name => Name, port => Port, peers => peers(Voters)}}};
part({leaving, #{name := Name} = Own, Address}, Voters, Named) ->
    {Address ++ voter(Own, Voters, Named), {leaving, #{name => Name, peers => peers(Voters)}}}.

-spec voter(veche_voters:t(), [veche_voters:t()], [binary()]) -> settings().
voter(#{node := Node, name := Name}, Voters, Named) ->
    Directory = [{data_dir, veche_home:directory(Node)} || not lists:member(<<"data-dir">>, Named)],
    [{name, Name}, {peers, peers(Voters)} | Directory].

-spec peers([veche_voters:t()]) -> binary().
peers(Voters) ->
    iolist_to_binary(lists:join($,, [[Name, $=, veche_voters:address(V)] || #{name := Name} = V <- Voters])).
