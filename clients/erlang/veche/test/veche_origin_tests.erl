%% @doc Tests which nodes count as one application.
-module(veche_origin_tests).

-include_lib("eunit/include/eunit.hrl").

origin({Env, Facts}) ->
    {ok, #{origin := Origin}} = veche_config:setup([{program, "sh"}, {secret, "s"}, {data_dir, "/d"} | Env], a@h),
    maps:merge(Origin, Facts);
origin(none) ->
    none.

%% Goal: the cluster decides whom a caller reaches, and the settings until it is known. Method: pairs of nodes.
callers_reach_their_own_application_test() ->
    [One, Two] = [#{cluster => Id} || Id <- [<<"1">>, <<"2">>]],
    [Here, There, Local] = [[{endpoints, "h:1"}], [{endpoints, "h:2"}], [{local, true}]],
    Lease = fun(Name) -> [{witness, "kubernetes:" ++ Name}] end,
    Store = fun(Host) -> [{store, "postgres://" ++ Host}] end,
    [Shop, Mail] = [One#{release => ["shop"]}, Two#{release => ["mail"]}],
    [
        ?assertEqual(Reaches, veche_origin:reaches(origin(Caller), origin(Master)), {Caller, Master})
     || {Caller, Master, Reaches} <- [
            {{Here, One#{release => ["web"]}}, {There, Shop}, true},
            {{Here, Two#{release => ["shop"]}}, {Here, Shop}, false},
            {{Here, #{}}, {[{peers, "a=h:3,b=h:1"}], One}, true},
            {{Here, #{}}, {There, One}, false},
            {{Lease("shop"), #{}}, {Lease("shop"), One}, true},
            {{Store("db"), #{}}, {Store("db"), One}, true},
            {{Store("other"), #{}}, {Store("db"), One}, false},
            {{Store("other"), Two}, {Store("db"), One}, false},
            {{Store("pooler"), One}, {Store("db"), One}, true},
            {{Lease("mail"), #{}}, {Lease("shop"), One}, false},
            {{[{nodes, [b@h]}], One}, {[{nodes, [a@h, b@h]}], Two}, true},
            {{[{nodes, [b@h]}], One}, {[{nodes, [a@h]}], Two}, false},
            {{[{nodes, [b@h]}], Shop}, {[{nodes, [a@h]}], Mail}, false},
            {{[{nodes, [b@h]}], Shop}, {Local, #{release => ["shop"]}}, false},
            {{[{nodes, [b@h]}], Shop}, {[{nodes, [a@h]}], Two#{release => ["shop"]}}, true},
            {{Local, #{}}, {Local, #{}}, true},
            {{[], #{}}, {Here, One}, true},
            {none, {Here, One}, true},
            {{Here, One}, none, true}
        ]
    ].

%% Goal: a node that has not heard from its cluster yet reaches one of the last release with the same setting.
checksums_stay_test() ->
    [
        ?assertMatch(#{places := [Place]}, origin({[Setting], #{}}))
     || {Setting, Place} <- [
            {{store, "postgres://db"}, {store, 118038000}},
            {{witness, "kubernetes:shop"}, {ephemeral, 34293484}}
        ]
    ].
