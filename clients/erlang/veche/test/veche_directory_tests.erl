%% @doc Tests which master the directory keeps. The test plays the directory's process, and so its clock.
-module(veche_directory_tests).

-include_lib("eunit/include/eunit.hrl").

%% Goal: the larger token wins while its node beats, and a replaced master does not return. Method: follow
%% the table through announcements of two nodes.
rows_follow_tokens_and_beats_test_() ->
    {spawn, {timeout, 300, fun rows_follow_tokens_and_beats/0}}.

rows_follow_tokens_and_beats() ->
    veche_registry:create(),
    veche_directory:create(),
    {ok, Initial} = veche_directory:init([]),
    [A, B, None] = [self(), whereis(init), <<"job">>],
    Step = fun({Messages, Expected}, S) ->
        Next = lists:foldl(fun(M, Acc) -> element(2, veche_directory:handle_info(M, Acc)) end, S, Messages),
        ?assertEqual(Expected, veche_directory:lookup(job), Messages),
        Next
    end,
    lists:foldl(Step, Initial, [
        {[{masters, a@h, [{<<"job">>, 5, A}], false}, {masters, b@h, [], false}], A},
        {[beat, beat, beat], A},
        {[beat], None},
        {[{beat, a@h}], A},
        {[{master, b@h, <<"job">>, 6, B}], B},
        %% The old master's messages arrive late.
        {[{master, a@h, <<"job">>, 5, A}], B},
        {[{master, a@h, <<"job">>, 5, undefined}], B},
        {[{master, b@h, <<"job">>, 6, undefined}], None},
        %% Tokens begin again in a new cluster.
        {[{master, b@h, <<"job">>, 7, B}, beat, beat, beat, beat, {master, a@h, <<"job">>, 1, A}], A},
        {[{masters, a@h, [], false}], None},
        {[{master, b@h, <<"job">>, 2, B}], B},
        {[{nodedown, b@h, []}], None}
    ]).
