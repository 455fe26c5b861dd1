%% @private
%% @doc Keeps the moment from which the deploy that has started this node may go on. It can only come nearer.
%%
%% It is a persistent term, so that it outlasts the application. Replacing a small integer there costs no
%% garbage collection. Only `veche_steward' writes it.
-module(veche_deploy).

-export([within/1, greeted/0, passed/0, word/0]).

%% How long a deploy waits for a steward that does not know the line deploy.
-define(UNTOLD_MS, 60000).

-spec within(Ms :: non_neg_integer()) -> ok.
within(Ms) ->
    persistent_term:put(?MODULE, min(due(), erlang:monotonic_time(millisecond) + Ms)).

%% @doc Records a steward's hello, which follows its first line deploy.
-spec greeted() -> ok.
greeted() ->
    case due() of
        infinity -> within(?UNTOLD_MS);
        _ -> ok
    end.

-spec passed() -> boolean().
passed() ->
    Due = due(),
    erlang:monotonic_time(millisecond) >= Due.

%% @doc Returns the next steward's VECHE_DEPLOY.
-spec word() -> string().
word() ->
    case passed() of
        true -> "passed";
        false -> "waiting"
    end.

-spec due() -> integer() | infinity.
due() ->
    persistent_term:get(?MODULE, infinity).
