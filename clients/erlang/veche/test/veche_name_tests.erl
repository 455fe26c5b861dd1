%% @doc Tests the keys of names.
-module(veche_name_tests).

-include_lib("eunit/include/eunit.hrl").

%% Goal: the keys never change, so that all releases meet. Method: compare one of each kind with its bytes.
keys_are_fixed_test() ->
    Node = <<119, 3, "a@h">>,
    [
        ?assertEqual(Key, veche_name:checked(Name))
     || {Name, Key} <- [
            {job, <<"job">>},
            {"узел", <<"узел"/utf8>>},
            {<<255, 0>>, <<255, 0>>},
            {["a", <<"/b">>], <<"a/b">>},
            {[1, 2], <<1, 2>>},
            {-7, <<"erlang:-7">>},
            {[a, b | c], <<"erlang:[a,b|c]">>},
            {[-1], <<"erlang:[-1]">>},
            {{shard, 7, "ab", [], [1, 2]}, <<"erlang:{shard,7,\"ab\",[],[1,2]}">>},
            {{'Elixir.Job', 'a\'', '', 'end'}, <<"erlang:{'Elixir.Job','a\\x27','',end}">>},
            {{<<"узел/\n"/utf8, 255>>, <<1, 2:3>>}, <<"erlang:{<<\"узел\\x2F\\x0A\\xFF\">>,<<\"\\x01\",2:3>>}"/utf8>>},
            {{0.1, 1.0e23, 100.0, -1.5e-7, -1 * 0.0}, <<"erlang:{0.1,1.0e23,100.0,-1.5e-7,0.0}">>},
            {#{b => 1, a => 2, 1 => x, 1.0 => y}, <<"erlang:#{1.0=>y,1=>x,a=>2,b=>1}">>},
            {fun lists:sort/1, <<"erlang:fun lists:sort\\x2F1">>},
            {binary_to_term(<<131, 88, Node/binary, 5:32, 6:32, 7:32>>), <<"erlang:#Pid<a@h.5.6.7>">>},
            {binary_to_term(<<131, 89, Node/binary, 5:32, 7:32>>), <<"erlang:#Port<a@h.0.5.7>">>},
            {binary_to_term(<<131, 120, Node/binary, 4:32, 5:32, 7:32>>), <<"erlang:#Port<a@h.4.5.7>">>},
            {binary_to_term(<<131, 90, 3:16, Node/binary, 7:32, 1:32, 2:32, 3:32>>), <<"erlang:#Ref<a@h.7.1.2.3>">>}
        ]
    ].

%% Goal: different terms have different keys, without a slash. Method: nest terms that look alike in every way.
keys_differ_test() ->
    Leaves = [
        a, 'A', 'a,a', '1', '', 1, 1.0, 97, [], {}, #{}, "a", "a,a", "\"", "\\x22", "/", "\\x2F", <<>>, <<"a">>,
        <<0:1>>, <<0:2>>, <<233>>, <<233/utf8>>, [233], self(), make_ref(), make_ref(), hd(erlang:ports())
    ],
    Terms = Leaves ++ [T || A <- Leaves, B <- Leaves, T <- [{A, B}, {{A}, B}, [A, B], [A | B], #{A => B}]],
    Keys = [veche_name:checked({T}) || T <- maps:keys(maps:from_keys(Terms, []))],
    ?assert(length(Keys) > 3000),
    ?assertEqual(length(Keys), length(lists:usort(Keys))),
    ?assertEqual([], [Key || Key <- Keys, binary:match(Key, <<"/">>) =/= nomatch]).

%% Goal: the order in which a map is stored does not matter. Method: beyond 32 keys, it is that of a hash.
large_map_is_sorted_test() ->
    Numbers = lists:seq(10, 99),
    Key = iolist_to_binary(["erlang:#{", lists:join($,, [[integer_to_list(N), "=>a"] || N <- Numbers]), "}"]),
    ?assertEqual(Key, veche_name:key(maps:from_keys(Numbers, a))).

%% Goal: a name that nodes could not share fails the caller. Method: a closure, and a term that is too long.
unfit_names_are_refused_test() ->
    ?assertError({bad_name, {anonymous_function, _}}, veche:await({job, fun() -> ok end}, 0)),
    ?assertError({bad_size, name, #{bytes := 1025}}, veche:await({lists:duplicate(1014, $a)}, 0)),
    ?assertEqual(undefined, veche:whereis_name({lists:duplicate(1014, $a)})).
