%% @doc Tests for how long a voter's start waits, against a scripted steward.
-module(veche_deploy_tests).

-export([all_test_/0]).

-include("veche_test.hrl").

-import(veche_fake, [send/1, quiet/0]).

-spec all_test_() -> [tuple()].
all_test_() ->
    Tests = [fun returning_voter_starts_once_it_votes/0, fun other_starts_do_not_wait_for_a_majority/0],
    [{spawn, {timeout, 300, Test}} || Test <- Tests].

%% Goal: the start lasts until the voter votes. Method: outlast the wait for a steward that says nothing.
returning_voter_starts_once_it_votes() ->
    with_voter([[returning]], fun() ->
        receive
            {application, Result} -> error({started_early, Result})
        after 3000 -> send([deploy, 0])
        end,
        ?await({application, ok})
    end).

%% Goal: a first start ends although the deploy may not go on. Method: a steward that says so, and an earlier one.
other_starts_do_not_wait_for_a_majority() ->
    Check = fun() ->
        ?await({application, ok}),
        ?assertNot(veche:deployed())
    end,
    [with_voter(Lines, Check) || Lines <- [[[started]], []]].

%% Begins the start of a voter whose deploy waits for an hour, and whose steward sends some lines before hello.
with_voter(Lines, Check) ->
    Test = self(),
    _ = persistent_term:erase(veche_deploy),
    veche_fake:listen(),
    application:set_env(veche, peers, "a=127.0.0.1:1"),
    try
        spawn(fun() -> Test ! {application, application:start(veche)} end),
        veche_fake:accept([[deploy, ?HOUR] | Lines]),
        quiet(),
        Check()
    after
        send([deploy, 0]),
        ok = gen_tcp:close(get(steward)),
        ok = gen_tcp:close(get(listener)),
        veche_fake:stop(),
        application:unset_env(veche, peers),
        persistent_term:erase(veche_deploy)
    end.
