%% @private
%% @doc A term and its deadline, which all processes of the node share through an atomic.
%%
%% Times are milliseconds of `veche_clock', which counts a suspend, and which time warps do not move.
-module(veche_term).

-export([clock/0, new/4, local/2, name/1, token/1, deadline/1, grace/1, valid/1, extend/4, shorten/2, revoke/1]).
-export([promised/1, limit/1, set_limit/2, mark_call/1, last_call/1, mark_signal/1, is_signalled/1]).

-export_type([t/0]).

-compile({inline, [clock/0]}).

%% Earlier than every reading of the clock, which may be negative.
-define(OVER, -(1 bsl 58)).

-record(term, {
    name :: binary(),
    token :: veche:token(),
    grace :: non_neg_integer(),
    %% The deadline, when a request was last announced, the deadline without a revocation,
    %% the time that was given to `local/2' or 0, the limit, and 1 once the child is told to stop.
    deadline :: atomics:atomics_ref()
}).

-opaque t() :: #term{}.

-spec clock() -> integer().
clock() ->
    veche_clock:read().

-spec new(binary(), veche:token(), integer(), non_neg_integer()) -> t().
new(Name, Token, Deadline, Grace) ->
    Cell = atomics:new(6, [{signed, true}]),
    atomics:put(Cell, 1, Deadline),
    atomics:put(Cell, 2, ?OVER),
    atomics:put(Cell, 3, Deadline),
    #term{name = Name, token = Token, grace = Grace, deadline = Cell}.

%% @doc Marks the term of a local steward. Its promise lasts for weeks, but nothing waits longer than `Ms' for its end.
-spec local(t(), pos_integer()) -> t().
local(#term{deadline = Cell} = Term, Ms) ->
    atomics:put(Cell, 4, Ms),
    Term.

-spec name(t()) -> binary().
name(#term{name = Name}) -> Name.

-spec token(t()) -> veche:token().
token(#term{token = Token}) -> Token.

-spec grace(t()) -> non_neg_integer().
grace(#term{grace = Grace}) -> Grace.

-spec deadline(t()) -> integer().
deadline(#term{deadline = Cell}) -> atomics:get(Cell, 1).

%% @doc Returns until when the steward holds the term. Unlike the deadline, this still moves after {@link revoke/1}.
-spec promised(t()) -> integer().
promised(#term{deadline = Cell}) ->
    case atomics:get(Cell, 4) of
        0 -> atomics:get(Cell, 3);
        Ms -> min(atomics:get(Cell, 3), clock() + Ms)
    end.

%% @doc Returns whether the deadline is ahead. An extension may have read the clock in time and not
%% have been stored yet, so false is only returned after the expired deadline has been replaced by
%% one that no extension matches.
-spec valid(t()) -> boolean().
valid(#term{deadline = Cell} = Term) ->
    try atomics:get(Cell, 1) of
        ?OVER ->
            false;
        Deadline ->
            clock() < Deadline orelse
                (atomics:compare_exchange(Cell, 1, Deadline, ?OVER) =/= ok andalso valid(Term))
    catch
        %% The term is from another node.
        error:badarg -> false
    end.

%% @doc Moves the deadline and the limit forward, unless the grace has begun. Only one process may call it.
-spec extend(t(), Now :: integer(), integer(), Limit :: integer()) -> ok.
extend(#term{deadline = Cell, grace = Grace} = Term, Now, New, Limit) ->
    case atomics:get(Cell, 3) of
        Old when New > Old, Now < Old - Grace ->
            set_limit(Term, Limit),
            _ = atomics:compare_exchange(Cell, 1, Old, New),
            atomics:put(Cell, 3, New);
        _ ->
            ok
    end.

%% @doc Returns the time by which the job must have ended; see `veche_overdue'.
-spec limit(t()) -> integer().
limit(#term{deadline = Cell}) -> atomics:get(Cell, 5).

-spec set_limit(t(), integer()) -> ok.
set_limit(#term{deadline = Cell}, Limit) -> atomics:put(Cell, 5, Limit).

%% @doc Moves the deadline back, unless it is earlier. Only the process that extends it may call this.
-spec shorten(t(), integer()) -> ok.
shorten(#term{deadline = Cell}, New) ->
    Old = atomics:get(Cell, 3),
    _ = New < Old andalso [atomics:compare_exchange(Cell, I, Old, New) || I <- [1, 3]],
    ok.

-spec revoke(t()) -> ok.
revoke(#term{deadline = Cell}) ->
    atomics:put(Cell, 1, ?OVER).

%% @doc Records that a request of `veche:call/3' is about to be sent.
-spec mark_call(t()) -> ok.
mark_call(#term{deadline = Cell}) ->
    atomics:put(Cell, 2, clock()).

-spec last_call(t()) -> integer().
last_call(#term{deadline = Cell}) -> atomics:get(Cell, 2).

%% @doc Records that the child is about to get the signal `shutdown'.
-spec mark_signal(t()) -> ok.
mark_signal(#term{deadline = Cell}) -> atomics:put(Cell, 6, 1).

-spec is_signalled(t()) -> boolean().
is_signalled(#term{deadline = Cell}) -> atomics:get(Cell, 6) =:= 1.
