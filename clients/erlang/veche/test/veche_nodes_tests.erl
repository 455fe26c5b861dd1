%% @doc Tests what follows from the setting nodes, without a steward.
-module(veche_nodes_tests).

-include_lib("eunit/include/eunit.hrl").

-define(THREE, ['app@10.0.0.1', 'app@10.0.0.2', 'app@10.0.0.3']).
-define(VARIABLES, ["STATE_DIRECTORY", "XDG_STATE_HOME", "HOME", "VECHE_SECRET", "VECHE_SECRET_FILE", "VECHE_TLS"]).

%% Calls a function with a new directory, which is HOME. The other variables are unset.
at_home(Fun) ->
    Home = filename:join(os:getenv("TMPDIR", "/tmp"), "home" ++ integer_to_list(erlang:unique_integer([positive]))),
    Saved = [{Name, os:getenv(Name)} || Name <- ?VARIABLES],
    lists:foreach(fun os:unsetenv/1, ?VARIABLES),
    ok = file:make_dir(Home),
    true = os:putenv("HOME", Home),
    try
        Fun(Home)
    after
        lists:foreach(fun os:unsetenv/1, ?VARIABLES),
        [os:putenv(Name, Value) || {Name, Value} <- Saved, Value =/= false],
        file:del_dir_r(Home)
    end.

setup(Env, Node) ->
    at_home(fun(_) -> setup_here(Env, Node) end).

setup_here(Env, Node) -> element(2, veche_config:setup([{program, "sh"} | Env], Node)).

variables(#{command := {_, _, Variables}}) -> Variables().

flags(#{command := {_, [<<"elect">>, <<"--stdio">> | Flags], _}}) -> lists:sort(Flags).

peers(Nodes, Ports) ->
    [{Name, veche_voters:address(Voter)} || #{name := Name} = Voter <- veche_voters:read(Nodes, Ports)].

says(Part, {Tag, Sentence}) when is_atom(Tag), is_binary(Sentence) ->
    ?assertNotEqual({Sentence, nomatch}, {Sentence, string:find(Sentence, Part)});
says(Part, Other) ->
    error({not_refused, Part, Other}).

%% Goal: names and ports never change, and depend on no other node. Method: fixed ones, alone and in a list.
voter_follows_from_its_node_test() ->
    Cases = [
        {'app@10.0.0.1', {<<"app.10.0.0.1">>, <<"10.0.0.1:28255">>}},
        {'app@h1.example.com', {<<"app.h1.example.com">>, <<"h1.example.com:28255">>}},
        {'app@fd00::1', {<<"app-fd00-1-6749048C">>, <<"[fd00::1]:28255">>}},
        {'_a@h1', {<<"a-h1-31D2B51E">>, <<"h1:23146">>}},
        {a@localhost, {<<"a.localhost">>, <<"localhost:25907">>}},
        {b@localhost, {<<"b.localhost">>, <<"localhost:28681">>}}
    ],
    [?assertEqual([Peer], peers([Node], nil)) || {Node, Peer} <- Cases],
    ?assertEqual([Peer || {_, Peer} <- lists:sort(Cases)], peers([Node || {Node, _} <- Cases], nil)),
    [?assertEqual(peers([a@h, b@h], nil), peers(Form, nil)) || Form <- ["b@h, a@h", <<"a@h,b@h">>, ["a@h", <<"b@h">>]]].

%% Goal: an upgraded node finds its vote, and meets the nodes that are not upgraded yet.
%% Method: the name, port, directory and secret that release 958ec32f derives. These values never change.
released_settings_are_derived_test() ->
    at_home(fun(Home) ->
        {ok, Setup} = veche_config:setup([{program, "sh"}, {nodes, ['app@127.0.0.1']}], 'app@127.0.0.1'),
        Released = [
            iolist_to_binary(["--data-dir=", Home, "/.local/state/veche/app@127.0.0.1"]),
            <<"--name=app.127.0.0.1">>,
            <<"--peers=app.127.0.0.1=127.0.0.1:28255">>
        ],
        ?assertEqual([], Released -- flags(Setup))
    end),
    Secret = <<"a1441f3677a171989d7babfa2cff8411e94ec71ebb13a850c093e8c6a451d0e0">>,
    ?assertEqual(Secret, veche_cookie:secret('9f86d081884c7d659a2feaa0c55ad015')).

%% Goal: one setting moves the ports, and mends a collision. Method: two names with the same checksum.
port_overrides_the_rule_test() ->
    ?assertMatch([{_, <<"h1:7000">>}, {_, <<"h2:7000">>}], peers([a@h1, a@h2], 7000)),
    says("would both listen", catch peers([n14@h, n23@h], nil)),
    says("would both listen", catch peers([a@localhost, 'b@127.0.0.1'], 7000)),
    [?assertMatch([_, {_, <<"h:1">>}], peers([n14@h, n23@h], P)) || P <- [#{n23@h => 1}, [{"n23@h", 1}]]].

%% Goal: a listed node votes, and another is a client of the voters. Method: give both the same settings.
only_listed_nodes_vote_test() ->
    Env = [{nodes, ?THREE}, {secret_file, "/s"}, {data_dir, "/d"}],
    Voter = setup(Env, 'app@10.0.0.2'),
    Peers = <<"app.10.0.0.1=10.0.0.1:28255,app.10.0.0.2=10.0.0.2:28255,app.10.0.0.3=10.0.0.3:28255">>,
    Flags = [<<"--data-dir=/d">>, <<"--name=app.10.0.0.2">>, <<"--peers=", Peers/binary>>],
    ?assertEqual(Flags, lists:sublist(flags(Voter), 3)),
    ?assertMatch(#{others := ['app@10.0.0.1', 'app@10.0.0.3'], notes := [{voting, #{port := 28255}}]}, Voter),
    Guest = setup(Env, 'web@10.0.0.9'),
    ?assertMatch([<<"--endpoints=10.0.0.1:28255,10.0.0.2:28255,10.0.0.3:28255">> | _], flags(Guest)),
    ?assertMatch(#{others := ?THREE, notes := [{not_listed, _}]}, Guest),
    Pair = setup([{nodes, [a@localhost, b@localhost]}], a@localhost),
    ?assertMatch(#{notes := [{voting, _}, {two_voters, _}]}, Pair),
    Notes = map_get(notes, Pair) ++ map_get(notes, Guest),
    Texts = [{Event, veche_events:text(Facts#{event => Event})} || {Event, Facts} <- Notes],
    [
        says(Part, {Event, iolist_to_binary(element(2, proplists:get_value(Event, Texts)))})
     || {Event, Part} <- [{voting, "TCP port 25907"}, {two_voters, "store"}, {not_listed, "without a vote"}]
    ].

%% Goal: each mistake gets a sentence that names it. Method: make them.
mistakes_are_named_test() ->
    [
        says(Part, setup(Env, Node))
     || {Env, Node, Part} <- [
            {[{nodes, []}], a@h, "must be a list of node names"},
            {[{nodes, a@h}], a@h, "must be a list of node names"},
            {[{nodes, [a@h, b]}], a@h, "nodes has b, which is no node name"},
            {[{nodes, ['a@h:7000']}], a@h, "without a port"},
            {[{nodes, [{a@h, 1}]}], a@h, "no node name"},
            {[{nodes, [a@h, "a@h"]}], a@h, "a@h twice"},
            {[{nodes, [[C] ++ "@h" || C <- lists:seq($a, $p)]}], a@h, "list three or five"},
            {[{nodes, [a@h]}], nonode@nohost, "-name or -sname"},
            {[{nodes, ?THREE}], app@h, "RELEASE_DISTRIBUTION=name"},
            {[{nodes, [a@h]}, {port, 65536}], a@h, "from 1 to 65535"},
            {[{nodes, [a@h]}, {port, "7000"}], a@h, "must be a number"},
            {[{nodes, [a@h]}, {port, #{b@h => 1}}], a@h, "not in nodes"},
            {[{port, 7000}], a@h, "needs the setting nodes"},
            {[{nodes, ?THREE}], 'app@10.0.0.1', "openssl rand"},
            {[{nodes, ?THREE}], 'web@10.0.0.9', "openssl rand"},
            {[{peers, ?THREE}], 'app@10.0.0.1', "setting nodes"},
            {[{peers, "a@h:1,b@h:2"}], a@h, "setting nodes"},
            {[{peers, #{a@h => "h:1"}}], a@h, "setting nodes"}
        ]
    ],
    [
        ?assertEqual({conflicting_settings, [nodes, Key]}, setup([{nodes, [a@h]}, Setting], a@h))
     || {Setting, Key} <- [{{args, ["--peers", "a=h:1"]}, peers}] ++
            [{{local, true}, local}] ++
            [{{Key, "x"}, Key} || Key <- [store, witness, peers, endpoints, join, name]]
    ].

%% Goal: only nodes, a store and a witness bring a crash pause. Method: name each kind of cluster.
crash_pause_is_a_default_of_the_new_settings_test() ->
    Defaults = fun(Setting) -> map_get(defaults, setup([Setting, {secret_file, "/s"}], a@h)) end,
    New = [{nodes, [a@h]}, {nodes, [b@h]}, {store, "postgres://db"}, {witness, "kubernetes:a"}],
    [?assertEqual(#{crash_pause => 1000}, Defaults(S)) || S <- New],
    [?assertEqual(#{}, Defaults(S)) || S <- [{peers, "a=h:1"}, {endpoints, "h:1"}, {local, true}, {nodes, nil}]].

%% Goal: the secret never changes, is in no flag, and gives way to all other keys. Method: a fixed value, from OpenSSL.
secret_comes_from_the_cookie_test() ->
    Secret = "5f4caf63fdeb6290a22e4a9dc29a25705472405b0b488178319c4e50b6783a26",
    #{command := {_, Args, Variables}, cookie := true} = setup([{nodes, [a@localhost]}], a@localhost),
    ?assertMatch(
        [{"VECHE_SECRET", Secret}, {"VECHE_SECRET_FILE", ""}, {"VECHE_LIST", _}, {"VECHE_FLOOR_FILE", _}], Variables()
    ),
    ?assertEqual(nomatch, string:find(Args, Secret)),
    [
        ?assertMatch(#{cookie := false}, setup([{nodes, [a@h]}, Keys], a@h))
     || Keys <- [{secret, "s"}, {secret_file, "/s"}, {tls, "/t"}, {args, ["--secret-file", "/s"]}]
    ],
    [
        at_home(fun(_) ->
            true = os:putenv(Variable, "x"),
            ?assertMatch({ok, #{cookie := false}}, veche_config:setup([{program, "sh"}, {nodes, [a@h]}], a@h))
        end)
     || Variable <- ["VECHE_SECRET", "VECHE_SECRET_FILE", "VECHE_TLS"]
    ].

%% Goal: the HMAC is right for every length of a cookie. Method: case 2 of RFC 4231, and a chain in which each result
%% is the next key, whose end is from Python's module hmac.
hmac_is_the_standard_one_test() ->
    Rfc = <<16#5bdcc146bf60754e6a042426089575c75a003f089d2739839dec58b964ec3843:256>>,
    ?assertEqual(Rfc, veche_hmac:sha256(<<"Jefe">>, <<"what do ya want for nothing?">>)),
    Next = fun(Length, Key) -> veche_hmac:sha256(Key, list_to_binary(lists:seq(0, Length - 1))) end,
    End = <<16#c30799589b96010b33bbd25bb2124124dc18312a21a6786d8f5e9a6559c1ce49:256>>,
    ?assertEqual(End, lists:foldl(Next, <<"key">>, lists:seq(0, 255))).

%% Goal: cookies that can be guessed are refused, and no message has them. Method: those that tools and people make.
weak_cookies_are_refused_test() ->
    [
        begin
            {weak_cookie, Sentence} = Refusal = (catch veche_cookie:check(Cookie)),
            says(Part, Refusal),
            ?assertEqual(nomatch, string:find(Sentence, atom_to_list(Cookie)))
        end
     || {Cookie, Part} <- [
            {'QWXJZKVBNMPLRTYHGFDC', "that Erlang generates"},
            {my_long_application_2024_Name_cookie, "template"},
            {'${RELEASE_COOKIE}', "not expanded"},
            {'${DIST_KEY:-x9Kq2LmZ7vB4nR8tY1wE5uI3}', "not expanded"},
            {'$A1b2C3d4_E5f6G7h8_I9j0K1l2', "not expanded"},
            {'{{ release_name }}', "not expanded"},
            {monster, "too short"},
            {'9f86d081884c7d659a2feaa0c55ad01', "too short"},
            {'correct-horse-battery-staple-and-more', "does not look random"},
            {'MyApplicationProductionCluster2024', "does not look random"},
            {'MYAPPLICATIONPRODUCTIONCLUSTER', "does not look random"},
            {'0123456789abcdef9f86d081884c7d65', "does not look random"},
            {'x9Kq2LmZ7vBx9Kq2LmZ7vBx9Kq2LmZ7vB', "does not look random"}
        ]
    ].

%% Goal: the cookies of mix release, of its earlier versions and of OpenSSL pass. Method: draw many.
strong_cookies_pass_test() ->
    _ = rand:seed(exsss, 1),
    Base32 = fun() -> [lists:nth(rand:uniform(32), "ABCDEFGHIJKLMNOPQRSTUVWXYZ234567") || _ <- lists:seq(1, 52)] end,
    Printable = fun() -> [32 + rand:uniform(94) || _ <- lists:seq(1, 64)] end,
    [
        ?assertEqual({Cookie, ok}, {Cookie, catch veche_cookie:check(binary_to_atom(iolist_to_binary(Cookie)))})
     || _ <- lists:seq(1, 100),
        Cookie <- [[Base32(), "===="], base64:encode(rand:bytes(40)), binary:encode_hex(rand:bytes(16)), Printable()]
    ].

%% Goal: the first place that the system names is used, and a bad one is named. Method: set more and more variables.
directory_is_where_the_system_says_test() ->
    at_home(fun(Home) ->
        Directory = fun(Variable, Value) ->
            true = os:putenv(Variable, Value),
            catch veche_home:directory(a@h)
        end,
        ok = file:write_file(Home ++ "/file", ""),
        says("none of STATE_DIRECTORY", Directory("HOME", "")),
        says("HOME is " ++ Home ++ "/none, which is no directory", Directory("HOME", Home ++ "/none")),
        ?assertEqual(Home ++ "/.local/state/veche/a@h", Directory("HOME", Home)),
        ?assertEqual(Home ++ "/.local/state/veche/a@h", Directory("XDG_STATE_HOME", "relative")),
        ?assertEqual(Home ++ "/xdg/veche/a@h", Directory("XDG_STATE_HOME", Home ++ "/xdg")),
        says("written: " ++ Home ++ "/file is no directory", Directory("XDG_STATE_HOME", Home ++ "/file/xdg")),
        ?assertEqual(Home ++ "/veche/a@h", Directory("STATE_DIRECTORY", Home ++ ":/other")),
        says("Set data_dir", Directory("STATE_DIRECTORY", Home ++ "/none"))
    end).

%% Goal: the file of tokens has one path for all names, which never changes, and no boot depends on it. Method: fixed
%% digits, from Python's module hmac.
steward_learns_of_the_list_test() ->
    at_home(fun(Home) ->
        Variables = fun(Env, Node) -> variables(setup_here([{secret_file, "/s"} | Env], Node)) end,
        List = {"VECHE_LIST", "nodes"},
        Both = [List, {"VECHE_FLOOR_FILE", Home ++ "/.local/state/veche/tokens-dca0bca7"}],
        ?assertEqual(Both, Variables([{nodes, [a@h]}], a@h)),
        ?assertEqual(Both, Variables([{nodes, [b@h]}, {data_dir, "/d"}], b@h)),
        ?assertEqual([List], Variables([{nodes, [a@h]}], b@h)),
        ?assertEqual([], Variables([{peers, "a=h:1"}], a@h)),
        [
            ?assertEqual([List], os:putenv("HOME", None) andalso Variables([{nodes, [a@h]}, {data_dir, "/d"}], a@h))
         || None <- ["", Home ++ "/none"]
        ]
    end).

%% Writes the identity that a voter of that name leaves in its directory.
voted(Directory, Name) ->
    ok = filelib:ensure_path(Directory),
    Header = <<"veche/id", 3:32/little, 0:(28 * 8), (byte_size(Name)):16/little, 5:16/little>>,
    ok = file:write_file(filename:join(Directory, "identity"), [Header, Name, "veche"]).

%% Goal: a node that has left the list runs its voter at its old address. Method: give it more and more files.
node_that_leaves_keeps_its_voter_test() ->
    at_home(fun(Home) ->
        Setup = fun(Env) -> setup_here([{nodes, [a@h1]}, {secret_file, "/s"} | Env], b@h2) end,
        First = fun(Env) -> hd(flags(Setup(Env))) end,
        ?assertEqual(<<"--endpoints=h1:25907">>, First([])),
        ?assertEqual({ok, []}, file:list_dir(Home)),
        Directory = Home ++ "/.local/state/veche/b@h2",
        voted(Directory, <<"b.h2">>),
        Voter = [list_to_binary(["--data-dir=", Directory]), <<"--name=b.h2">>, <<"--peers=a.h1=h1:25907">>],
        ?assertEqual([<<"--advertise-peer=h2:28681">> | Voter], lists:sublist(flags(Setup([])), 4)),
        ?assertEqual(<<"--advertise-peer=h2:7">>, First([{port, 7}])),
        ?assertEqual(<<"--advertise-peer=h2:8">>, First([{port, #{a@h1 => 7, b@h2 => 8}}])),
        ?assertEqual(<<"--advertise-peer=x:9">>, First([{advertise_peer, "x:9"}])),
        %% A listed node has taken its address.
        ?assertEqual(<<"--endpoints=h2:7">>, First([{nodes, [a@h2]}, {port, 7}])),
        ok = file:write_file(Directory ++ "/address", "h2:8"),
        #{notes := [{leaving, Facts}], others := [a@h1]} = Leaving = Setup([]),
        ?assertEqual(Voter, lists:sublist(flags(Leaving), 3)),
        ?assertMatch([_, {"VECHE_FLOOR_FILE", _}], variables(Leaving)),
        says(Directory, {leaving, iolist_to_binary(element(2, veche_events:text(Facts#{event => leaving})))}),
        %% Only its own port is beyond loopback.
        says("openssl rand", setup_here([{nodes, [a@localhost]}], b@h2)),
        true = os:unsetenv("HOME"),
        ?assertEqual(<<"--endpoints=h1:25907">>, First([]))
    end).

%% Goal: only its owner runs the voter of a data_dir. Method: several nodes of one machine have the same settings.
shared_directory_has_one_voter_test() ->
    at_home(fun(Home) ->
        Mode = fun(Env, Node) -> map_get(mode, setup_here([{secret, "s"} | Env], Node)) end,
        voted(Home, <<"web.h">>),
        Env = [{nodes, [a@h]}, {data_dir, Home}],
        ?assertEqual([peers, endpoints, endpoints], [Mode(Env, Node) || Node <- [web@h, b@h, console@h]]),
        ?assertEqual(peers, Mode([{nodes, [a@h]}, {args, ["--data-dir", Home]}], web@h)),
        voted(Home, <<"b">>),
        Peers = [{peers, "a=h:1"}, {data_dir, Home}],
        ?assert(lists:member(<<"--name=b">>, flags(setup_here(Peers, b@h)))),
        ?assertMatch({node_not_among_peers, c@h, _}, setup_here(Peers, c@h))
    end).

%% Goal: a map of ports outlasts a shorter list, but hides no misspelt name. Method: omit a listed node, or none.
port_may_name_nodes_that_have_left_test() ->
    ?assertEqual([{<<"a.h">>, <<"h:1">>}], peers([a@h], #{a@h => 1, b@h => 2})),
    says("no port for c@h", catch peers([a@h, c@h], #{a@h => 1, b@h => 2})),
    says("port has b, which is no node name", catch peers([a@h], #{a@h => 1, b => 2})).

%% Goal: what a node logs of its part names the setting that the user has, and no other. Method: take each part.
notes_name_the_setting_test() ->
    at_home(fun(Home) ->
        voted(Home, <<"c.h">>),
        Env = [{nodes, [a@h, b@h]}, {secret, "s"}, {data_dir, Home}],
        [
            begin
                Text = iolist_to_binary(element(2, veche_events:text(Facts#{event => Event}))),
                says("setting nodes", {Event, Text}),
                ?assertEqual(nomatch, re:run(string:replace(Text, Home, ""), "peers|join|cluster-token"), Text)
            end
         || Node <- [a@h, c@h, d@h], {Event, Facts} <- map_get(notes, setup_here(Env, Node))
        ]
    end).
