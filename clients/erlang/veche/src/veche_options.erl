%% @private
%% @doc The options of a candidate that have defaults in the application's environment.
-module(veche_options).

-export([keys/0, is_valid/2, crash_pause/0, given/1, complete/2, rank/1]).

-export_type([t/0, rank/0]).

-type t() :: #{
    priority => non_neg_integer() | undefined,
    spread => boolean() | undefined,
    crash_pause => non_neg_integer() | undefined,
    standby => boolean() | undefined
}.
%% The words that the line `compete' has more than `campaign'.
-type rank() :: [non_neg_integer()].

-spec keys() -> [atom()].
keys() ->
    [priority, spread, crash_pause, standby].

-spec is_valid(atom(), term()) -> boolean().
is_valid(_Key, Unset) when Unset =:= undefined; Unset =:= nil -> true;
is_valid(priority, N) -> is_integer(N) andalso N >= 0 andalso N < 1 bsl 63;
is_valid(Key, Flag) when Key =:= spread; Key =:= standby -> is_boolean(Flag);
is_valid(crash_pause, Ms) -> is_integer(Ms) andalso Ms >= 0 andalso Ms < 1 bsl 32.

%% @doc Returns the milliseconds of a pause for which none are set.
-spec crash_pause() -> pos_integer().
crash_pause() -> 1000.

%% @doc Returns those of a child's options that concern this module, and fails if one is wrong.
-spec given(map()) -> t().
given(Options) ->
    maps:map(fun check/2, maps:with(keys(), Options)).

%% @doc Adds what is missing from the application's environment, or else from `Defaults'.
-spec complete(t(), Defaults :: t()) -> t().
complete(Given, Defaults) ->
    Configured = maps:filter(fun(_, V) -> V =/= undefined end, given(maps:from_list(application:get_all_env(veche)))),
    maps:merge(maps:merge(Defaults, Configured), Given).

-spec rank(t()) -> rank().
rank(#{spread := true, priority := Priority}) when is_integer(Priority) -> [Priority, 1];
rank(#{spread := true}) -> [0, 1];
rank(#{priority := Priority}) when is_integer(Priority) -> [Priority, 0];
rank(#{}) -> [].

check(_Key, nil) ->
    undefined;
check(Key, Value) ->
    is_valid(Key, Value) orelse error({bad_option, Key, Value}),
    Value.
