%% @private
%% @doc Keeps the moment from which the deploy that has started this node may go on. It can only come nearer.
%%
%% It is a persistent term, so that it outlasts the application. Replacing a small integer there costs no
%% garbage collection. Only `veche_steward' writes it.
-module(veche_deploy).

-export([within/1, passed/0, word/0, await_seat/0]).

%% How long a steward may take to say whether its voter is returning.
-define(UNDECIDED_MS, 2500).
-define(LOOK_MS, 10).

-spec within(Ms :: non_neg_integer()) -> ok.
within(Ms) ->
    persistent_term:put(?MODULE, min(due(), erlang:monotonic_time(millisecond) + Ms)).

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

%% @doc Returns once a voter that is taking its seat again votes, or the deploy may go on for another reason.
%% So a deploy that waits only for the node's start does not stop the next voter too early.
-spec await_seat() -> ok.
await_seat() ->
    await_seat(erlang:monotonic_time(millisecond) + ?UNDECIDED_MS).

-spec await_seat(Until :: integer()) -> ok.
await_seat(Until) ->
    Arrival = veche_steward:arrival(),
    Undecided = Arrival =:= undecided andalso erlang:monotonic_time(millisecond) < Until,
    case not passed() andalso (Arrival =:= returning orelse Undecided) of
        true ->
            timer:sleep(?LOOK_MS),
            await_seat(Until);
        false ->
            ok
    end.

-spec due() -> integer() | infinity.
due() ->
    persistent_term:get(?MODULE, infinity).
