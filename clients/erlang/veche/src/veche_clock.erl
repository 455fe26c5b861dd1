%% @private
%% @doc A clock in milliseconds that goes on while the machine is suspended, and ignores steps of the date.
%%
%% Erlang's monotonic clock stops in a suspend, and the date does not. So each reading compares the two.
%% If they have moved apart, /proc/uptime tells a suspend from a step of the date. Without that file,
%% a step forward counts as a suspend, which can only shorten a term.
-module(veche_clock).

-export([read/0, slept/0]).

%% Each call counts, since a message to a master reads this clock.
-compile({inline, [state/0, wall/0]}).

%% Smaller movements are noise. It is also the resolution of /proc/uptime.
-define(NOISE_MS, 10).
%% How often a comparison of two clocks is tried, since the process may be descheduled in between.
-define(TRIES, 5).

%% The cells. The first two are how far the date was ahead of Erlang's monotonic clock, and of the system's.
%% The others are the time in suspend, and its part that only the date has told. Those only grow, and are written first.
-define(SKEW, 1).
-define(DATE, 2).
-define(SLEPT, 3).
-define(GUESSED, 4).

%% The cells, and how far the uptime was ahead of the system's monotonic clock at first.
-type state() :: {atomics:atomics_ref(), integer() | unknown}.

-spec read() -> integer().
read() ->
    {Cells, _} = State = state(),
    Now = erlang:monotonic_time(millisecond),
    Skew = wall() - Now,
    case abs(Skew - atomics:get(Cells, ?SKEW)) =< ?NOISE_MS of
        true ->
            Now + atomics:get(Cells, ?SLEPT);
        false ->
            adjust(State),
            atomics:put(Cells, ?SKEW, Skew),
            erlang:monotonic_time(millisecond) + atomics:get(Cells, ?SLEPT)
    end.

%% @doc Returns the time in suspend that the readings so far have counted.
-spec slept() -> non_neg_integer().
slept() -> atomics:get(element(1, state()), ?SLEPT).

-spec state() -> state().
state() ->
    case persistent_term:get(?MODULE, undefined) of
        undefined -> create();
        State -> State
    end.

-spec create() -> state().
create() ->
    Cells = atomics:new(4, [{signed, true}]),
    atomics:put(Cells, ?DATE, ahead(fun wall/0, ?TRIES)),
    persistent_term:put(?MODULE, {Cells, ahead(fun veche_os:uptime/0, ?TRIES)}),
    persistent_term:get(?MODULE).

%% Erlang also steers its clock by up to 1 %. The system's clock shows that without reading a file.
-spec adjust(state()) -> ok.
adjust({Cells, _} = State) ->
    Known = atomics:get(Cells, ?DATE),
    Date = ahead(fun wall/0, ?TRIES),
    case abs(Date - Known) > ?NOISE_MS div 2 of
        true ->
            count(State, ahead(fun veche_os:uptime/0, ?TRIES), Date - Known),
            atomics:put(Cells, ?DATE, Date);
        false ->
            ok
    end.

-spec count(state(), integer() | unknown, Step :: integer()) -> ok.
count({Cells, First}, Uptime, Step) when First =:= unknown; Uptime =:= unknown ->
    atomics:add(Cells, ?SLEPT, max(0, Step)),
    atomics:add(Cells, ?GUESSED, max(0, Step));
count({Cells, First} = State, Uptime, Step) ->
    Old = atomics:get(Cells, ?SLEPT),
    case atomics:compare_exchange(Cells, ?SLEPT, Old, max(Old, Uptime - First + atomics:get(Cells, ?GUESSED))) of
        ok -> ok;
        _ -> count(State, Uptime, Step)
    end.

%% Returns how far a clock is at least ahead of the system's monotonic one.
-spec ahead(fun(() -> integer() | unknown), pos_integer()) -> integer() | unknown.
ahead(Clock, Tries) ->
    Before = system(),
    Reading = Clock(),
    After = system(),
    if
        Reading =:= unknown -> unknown;
        After - Before =< 1; Tries =:= 1 -> Reading - After;
        true -> max(Reading - After, ahead(Clock, Tries - 1))
    end.

-spec wall() -> integer().
wall() -> os:system_time(millisecond).

-spec system() -> integer().
system() ->
    Native = proplists:get_value(time, erlang:system_info(os_monotonic_time_source), erlang:monotonic_time()),
    erlang:convert_time_unit(Native, native, millisecond).
