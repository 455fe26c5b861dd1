%% @private
%% @doc Turns the application's environment into the steward's command line. The steward judges the
%% values; this module only checks their types.
-module(veche_config).

-export([setup/2, command/2, mode/1, values/2, refuse/3]).

-export_type([setup/0, note/0, command/0]).

-type setup() :: #{
    command := command(),
    origin := veche_origin:t(),
    %% The other nodes of the setting nodes.
    others := [node()],
    %% Whether the secret comes from the cookie.
    cookie := boolean(),
    %% The options of candidates for which there is no setting.
    defaults := veche_options:t(),
    notes := [note()]
}.
%% An event that tells of the settings.
-type note() :: {veche_events:event(), map()}.
-type command() :: {Program :: file:filename(), Args :: [binary()], variables()}.
%% A function, so that no crash report shows the password, the secret or a URL.
-type variables() :: fun(() -> [{string(), string()}]).

%% @doc Returns all that follows from the environment.
-spec setup([{atom(), term()}], node()) -> {ok, setup()} | {error, term()}.
setup(Env, Node) ->
    try
        Rest = maps:without([nodes, port], maps:from_list(Env)),
        Given = given(maps:to_list(Rest)),
        check_peers(Given),
        List = maps:merge(maps:with([nodes, port], maps:from_list(Env)), data_dir(Given)),
        {Derived, #{notes := Notes} = Facts} = veche_nodes:derive(List, named(Given), Node),
        Pause = [{crash_pause, veche_options:crash_pause()} || Derived =/= #{} orelse source(Given) =/= other],
        case command(maps:to_list(maps:merge(Rest, Derived)), Node) of
            {ok, {Program, Args, Variables}} ->
                All = Variables() ++ veche_nodes:variables(Derived),
                Command = {Program, Args, fun() -> All end},
                {ok, Facts#{
                    command => Command,
                    origin => veche_origin:new(Command, Derived =/= #{}),
                    defaults => maps:from_list(Pause),
                    notes := notes(Notes, Command)
                }};
            {error, _} = Error ->
                Error
        end
    catch
        throw:Reason -> {error, Reason}
    end.

%% @doc Throws `{Tag, Sentence}', and logs the sentence, since the report of a failed boot cuts it short.
-spec refuse(atom(), io:format(), [term()]) -> no_return().
refuse(Tag, Format, Args) ->
    Sentence = unicode:characters_to_binary(io_lib:format(Format, Args)),
    logger:error("veche: ~ts", [Sentence]),
    throw({Tag, Sentence}).

%% @doc Returns the command for an environment without the settings `nodes' and `port'.
-spec command([{atom(), term()}], node()) -> {ok, command()} | {error, term()}.
command(Env, Node) ->
    try
        %% Without time correction the monotonic clock stands still after the system's is set back.
        erlang:system_info(time_correction) orelse throw(time_correction_is_off),
        Given = given(Env),
        check_local(Given),
        Settings =
            %% A flag shows if a store or a witness is in a variable.
            case source(Given) of
                store -> maps:merge(defaults(Given, Node), with_release(with_store_flag(Given)));
                witness -> maps:merge(maps:remove(name, defaults(Given, Node)), Given#{ephemeral => true});
                other -> maps:merge(defaults(Given, Node), Given)
            end,
        NoFlags = [program, args, password, secret, store, witness, witness_name | veche_options:keys()],
        Visible = maps:without(NoFlags, Settings),
        Flags = [flag(K, V) || {K, V} <- maps:to_list(Visible), V =/= false],
        Args = [<<"elect">>, <<"--stdio">> | Flags] ++ maps:get(args, Settings, []),
        Variables = lists:append([variables(K, V) || {K, V} <- maps:to_list(Settings)]),
        {ok, {veche_program:program(Settings), Args, fun() -> Variables end}}
    catch
        throw:Reason -> {error, Reason}
    end.

%% @doc Returns where the elections are held. The flags decide, since `args' may have some.
-spec mode(command()) -> veche:mode().
mode({_Program, Args, _Variables}) ->
    Flags = [hd(binary:split(Arg, <<"=">>)) || Arg <- Args, not is_off(binary:split(Arg, <<"=">>))],
    Modes = [local, store, ephemeral, join, peers, endpoints],
    hd([Mode || Mode <- Modes, lists:member(<<"--", (atom_to_binary(Mode))/binary>>, Flags)] ++ [unset]).

is_off([_Flag, Value]) -> Value =:= <<>> orelse Value =:= <<"false">>;
is_off([_Flag]) -> false.

-spec given([{atom(), term()}]) -> #{atom() => term()}.
given(Env) ->
    maps:from_list([{K, setting(K, V)} || {K, V} <- Env, V =/= undefined, V =/= nil]).

%% Returns the flags that the settings stand for, and those in `args', without their dashes and values.
-spec named(#{atom() => term()}) -> [binary()].
named(Given) ->
    Keys = [binary:replace(atom_to_binary(K), <<"_">>, <<"-">>) || {K, V} <- maps:to_list(Given), V =/= false],
    Flags = [binary:split(Flag, <<"=">>) || <<"--", Flag/binary>> <- maps:get(args, Given, [])],
    Keys ++ [hd(Flag) || Flag <- Flags, not is_off(Flag)].

%% A flag in `args' overrides the setting.
-spec data_dir(#{atom() => term()}) -> #{data_dir => binary()}.
data_dir(Given) ->
    Flags = [{data_dir, Value} || Value <- values(<<"--data-dir">>, maps:get(args, Given, []))],
    maps:merge(maps:with([data_dir], Given), maps:from_list(Flags)).

-spec check_peers(#{atom() => term()}) -> ok.
check_peers(Given) ->
    case re:run(maps:get(peers, Given, <<>>), "(?:^|,) *([\\w-]+@[^,=]*)", [{capture, all_but_first, binary}]) of
        {match, [Node]} ->
            refuse(bad_peers, "peers takes name=host:port, and has ~ts; list node names in the setting nodes", [Node]);
        nomatch ->
            ok
    end.

%% Adds what the log is to say of the data directory. Its default is in the working directory, which for a release
%% of rebar3 is the release.
-spec notes([note()], command()) -> [note()].
notes(Notes, {_Program, Args, _Variables} = Command) ->
    Default = [<<Name/binary, ".veche">> || Name <- values(<<"--name">>, Args)],
    Where = #{data_dir => filename:absname(lists:last([<<".">> | Default] ++ values(<<"--data-dir">>, Args)))},
    {OfVoter, Others} = lists:partition(fun({Event, _}) -> Event =:= voting orelse Event =:= leaving end, Notes),
    Told = [{Event, maps:merge(Facts, Where)} || {Event, Facts} <- OfVoter] ++ Others,
    Told ++ [
        {data_dir_in_release, Where#{release => Root}}
     || lists:member(mode(Command), [peers, join]), Root <- veche_home:release_around(map_get(data_dir, Where))
    ].

%% @doc Returns the values that a flag has among some arguments.
-spec values(binary(), [binary()]) -> [binary()].
values(Flag, [Flag, Value | Args]) -> [Value | values(Flag, Args)];
values(Flag, [Arg | Args]) -> [Value || [F, Value] <- [binary:split(Arg, <<"=">>)], F =:= Flag] ++ values(Flag, Args);
values(_Flag, []) -> [].

%% Every node would be a master, although its settings name a cluster.
check_local(#{local := true} = Given) ->
    case [Key || Key <- [store, witness, peers, endpoints, join], maps:get(Key, Given, false) =/= false] of
        [] -> ok;
        [Key | _] -> throw({conflicting_settings, [local, Key]})
    end;
check_local(#{}) ->
    ok.

%% A URL may contain a password, so the steward gets it in VECHE_STORE or VECHE_WITNESS. The steward ignores those
%% variables if a flag says where the elections are held.
-spec source(#{atom() => term()}) -> store | witness | other.
source(Given) ->
    Inherited = [K || {K, V} <- [{store, "VECHE_STORE"}, {witness, "VECHE_WITNESS"}], os:getenv(V, "") =/= ""],
    case {[Key || Key <- [store, witness], is_map_key(Key, Given)], sources(Given)} of
        {[_, _] = Both, _} -> throw({conflicting_settings, Both});
        {[Key], []} -> Key;
        {[Key], [Key | _]} -> throw({conflicting_settings, [Key, args]});
        {[Key], [Other | _]} -> throw({conflicting_settings, [Key, Other]});
        {[], []} -> hd(Inherited ++ [other]);
        {[], [Key]} when Key =:= store; Key =:= witness -> Key;
        {[], _} -> other
    end.

-spec with_store_flag(#{atom() => term()}) -> #{atom() => term()}.
with_store_flag(Given) ->
    Given#{args => [<<"--store=$VECHE_STORE">> || sources(Given) =:= []] ++ maps:get(args, Given, [])}.

%% In a move from PostgreSQL as the witness, the store needs the name of the old nodes' row. Unless a setting, a flag or
%% the variable named it, the release did.
-spec with_release(#{atom() => term()}) -> #{atom() => term()}.
with_release(Given) ->
    case {names_row(Given), veche_home:release_name()} of
        {false, [Name]} -> Given#{witness_name => argument(Name)};
        _ -> Given
    end.

-spec names_row(#{atom() => term()}) -> boolean().
names_row(Given) ->
    lists:member(<<"witness-name">>, named(Given)) orelse os:getenv("VECHE_WITNESS_NAME", "") =/= "".

%% Returns the flags that will say where the elections are held.
sources(Given) ->
    Set = [flag(K, V) || {K, V} <- maps:to_list(maps:with([peers, endpoints, join, local], Given)), V =/= false],
    Flags = [hd(binary:split(Arg, <<"=">>)) || Arg <- Set ++ maps:get(args, Given, []), Arg =/= <<"--local=false">>],
    Keys = [store, witness, peers, endpoints, join, local],
    [Key || Key <- Keys, lists:member(<<"--", (atom_to_binary(Key))/binary>>, Flags)].

setting(Key, Value) ->
    try
        convert(Key, Value)
    catch
        error:_ when Key =:= password; Key =:= secret; Key =:= store; Key =:= witness ->
            throw({bad_setting, Key, hidden});
        error:_ ->
            throw({bad_setting, Key, Value})
    end.

convert(Key, Ms) when is_integer(Ms), Key =:= ttl orelse Key =:= witness_timeout ->
    <<(integer_to_binary(Ms))/binary, "ms">>;
convert(Key, Value) when Key =:= priority; Key =:= spread; Key =:= crash_pause; Key =:= standby ->
    true = veche_options:is_valid(Key, Value),
    Value;
convert(Key, _Value) when Key =:= ephemeral; Key =:= expect; Key =:= dns_delay ->
    refuse(
        removed_setting,
        "the setting ~s was removed, so take it out. Use store with PostgreSQL, witness on Kubernetes, or nodes on "
        "fixed machines. CHANGELOG.md has the steps, and says when all nodes must stop first",
        [Key]
    );
convert(local, Value) ->
    true = is_boolean(Value),
    Value;
convert(Key, Value) when Key =:= witness; Key =:= witness_timeout ->
    argument(Value);
convert(Key, Value) when Key =:= store; Key =:= witness_name; Key =:= listen_peer; Key =:= advertise_peer ->
    argument(Value);
convert(peers, Peers) when is_map(Peers) ->
    convert(peers, lists:sort(maps:to_list(Peers)));
convert(Key, Value) when Key =:= peers; Key =:= endpoints; Key =:= join; Key =:= secret ->
    case is_list(Value) andalso not io_lib:char_list(Value) of
        true -> iolist_to_binary(lists:join($,, [address(Key, A) || A <- Value]));
        false -> argument(Value)
    end;
convert(args, Args) ->
    [argument(A) || A <- Args];
convert(Key, Value) ->
    lists:member(Key, [name, value, data_dir, failure_domain, tls, secret_file, user, password, ttl, program]) orelse
        throw({unknown_setting, Key}),
    argument(Value).

address(peers, {Name, Address}) -> [argument(Name), $=, argument(Address)];
address(_Key, Address) -> argument(Address).

argument(Text) ->
    Word = veche_line:word(Text),
    nomatch = binary:match(Word, <<0>>),
    Word.

variables(password, Text) -> [{"VECHE_PASSWORD", variable(password, Text)}];
%% A port's empty variable is removed, so the steward could not refuse it.
variables(Key, <<>>) when Key =:= secret; Key =:= store; Key =:= witness; Key =:= witness_name ->
    throw({bad_setting, Key, empty});
variables(store, Text) -> [{"VECHE_STORE", variable(store, Text)}];
%% An inherited store would win.
variables(witness, Text) -> [{"VECHE_WITNESS", variable(witness, Text)}, {"VECHE_STORE", ""}];
variables(witness_name, Text) -> [{"VECHE_WITNESS_NAME", variable(witness_name, Text)}];
variables(secret, Text) -> [{"VECHE_SECRET", variable(secret, Text)}, {"VECHE_SECRET_FILE", ""}];
variables(_Key, _Value) -> [].

variable(Key, Text) ->
    case unicode:characters_to_list(Text, file:native_name_encoding()) of
        Characters when is_list(Characters) -> Characters;
        _ -> throw({bad_setting, Key, hidden})
    end.

flag(ephemeral, true) -> <<"--ephemeral">>;
flag(local, true) -> <<"--local">>;
flag(witness_timeout, Value) -> <<"--witness-timeout=", Value/binary>>;
flag(listen_peer, Value) -> <<"--listen-peer=", Value/binary>>;
flag(advertise_peer, Value) -> <<"--advertise-peer=", Value/binary>>;
flag(data_dir, Value) -> <<"--data-dir=", Value/binary>>;
flag(failure_domain, Value) -> <<"--failure-domain=", Value/binary>>;
flag(secret_file, Value) -> <<"--secret-file=", Value/binary>>;
flag(Key, Value) -> <<"--", (atom_to_binary(Key))/binary, "=", Value/binary>>.

defaults(_Given, nonode@nohost) ->
    #{};
defaults(#{name := _}, Node) ->
    #{value => atom_to_binary(Node)};
%% The steward refuses these two, and names what replaces them.
defaults(#{peers := <<"dns:", _/binary>>}, Node) ->
    #{value => atom_to_binary(Node)};
defaults(#{peers := <<"kubernetes:", _/binary>>}, Node) ->
    #{value => atom_to_binary(Node)};
%% Without a list to choose from, the steward names its voter.
defaults(#{join := _} = Given, Node) when not is_map_key(peers, Given) ->
    #{value => atom_to_binary(Node)};
defaults(#{peers := _} = Given, Node) ->
    #{name => voter(Given, Node), value => atom_to_binary(Node)};
defaults(_Given, Node) ->
    #{name => atom_to_binary(Node), value => atom_to_binary(Node)}.

%% The node app@h1.example.com is the peer app, h1.example.com or h1. If it has left the list, its directory tells.
voter(#{peers := Peers} = Given, Node) ->
    Names = [string:trim(hd(binary:split(P, <<"=">>))) || P <- binary:split(Peers, <<",">>, [global])],
    [Local, Host] = binary:split(atom_to_binary(Node), <<"@">>),
    Own = [Local, Host, hd(binary:split(Host, <<".">>))],
    Earlier = [N || N <- Own, veche_vote:is_of(N, maps:get(data_dir, data_dir(Given), <<N/binary, ".veche">>))],
    case [N || N <- Own, lists:member(N, Names)] ++ Earlier of
        [Name | _] -> Name;
        [] -> throw({node_not_among_peers, Node, Names})
    end.
