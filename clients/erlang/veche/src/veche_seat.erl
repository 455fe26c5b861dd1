%% @private
%% @doc Decides whether the caller of `veche:trans/3' has left its function, or must be killed.
%%
%% The caller and the processes that end its term change one atomic. So the caller either returns or gets
%% the signal `kill', and any process that has the seat can finish what a killed one has begun.
-module(veche_seat).

-export([new/0, take/1, leave/1, evict/1]).

-export_type([t/0]).

-define(FREE, 0).
-define(TAKEN, 1).
-define(EVICTED, 2).
-define(CLOSED, 3).

-opaque t() :: {pid(), atomics:atomics_ref()}.

%% @doc Returns a seat for the calling process.
-spec new() -> t().
new() -> {self(), atomics:new(1, [])}.

%% @doc Returns whether the caller may run its function.
-spec take(t()) -> boolean().
take({_, Cell}) -> atomics:compare_exchange(Cell, 1, ?FREE, ?TAKEN) =:= ok.

%% @doc Returns whether the caller may go on. If so, it gets no signal.
-spec leave(t()) -> boolean().
leave({_, Cell}) -> atomics:compare_exchange(Cell, 1, ?TAKEN, ?CLOSED) =:= ok.

%% @doc Returns when the function does not run and cannot begin. See `veche_native' for the message that may come.
-spec evict(t() | none) -> ok.
evict(none) ->
    ok;
evict({Pid, Cell}) ->
    _ = atomics:compare_exchange(Cell, 1, ?FREE, ?CLOSED),
    case atomics:compare_exchange(Cell, 1, ?TAKEN, ?EVICTED) of
        ?CLOSED ->
            ok;
        _Evicted ->
            veche_native:note(Pid, self()),
            exit(Pid, kill),
            veche_sweep:await([Pid])
    end.
