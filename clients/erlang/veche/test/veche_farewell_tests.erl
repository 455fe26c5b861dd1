%% @doc Tests when a node takes a voter's stop for the end of the quorum.
-module(veche_farewell_tests).

-include_lib("eunit/include/eunit.hrl").

%% Method: c stops. Each row has this node's list, the nodes that stay, and those that are stopping too.
quorum_is_counted_by_the_own_list_test() ->
    [
        ?assertEqual({Case, Want}, {Case, veche_farewell:is_needed(c, Voters, survey(Staying, Stopping))})
     || {Case, Voters, Staying, Stopping, Want} <- [
            {deploy, [a, b, c], [a, b], [], false},
            {one_is_down, [a, b, c], [a], [], true},
            {two_stop_together, [a, b, c], [a], [b], true},
            {half_is_no_quorum, [a, b, c, d], [a, b], [], true},
            {five_with_one_down, [a, b, c, d, e], [a, b, d], [], false},
            {only_voters_count, [a, b, c], [a, guest], [], true},
            {the_voter_has_started_again, [a, b, c], [a, c], [], true},
            {the_voter_has_left_the_list, [a, b], [a], [], false},
            {a_peer_was_never_met, [a, <<"b">>, c], [a], [], false},
            {five_peers_with_two_down, [a, <<"b">>, c, d, e], [a], [], true}
        ]
    ].

survey(Staying, Stopping) -> maps:merge(maps:from_keys(Staying, #{}), maps:from_keys(Stopping, #{drained => true})).
