%% @private
%% @doc A part of the keys of a set, which one value of the cluster holds. The functions are pure.
%%
%% Each key has a version, and so has its removal. Any two copies of a shelf can thus be merged, in any order, and a
%% node can store again what a cluster has lost. Nodes of other releases read the same values, so their form must stay.
-module(veche_shelf).

-export([numbers/0, number/1, by_number/1, merge/2, news/2, change/4, first/1, is_filled/1, encode/1, decode/1]).

-export_type([t/0, index/0, shelves/0, state/0]).

%% A change rewrites one shelf, and each node follows all. The shelf 0 only records that the first keys are stored.
-define(SHELVES, 32).
-define(FORMAT, 1).

%% Of two entries, the larger one counts. So with equal versions, the key is removed.
-type t() :: #{term() => {Version :: non_neg_integer(), state()}}.
-type state() :: present | removed.
-type index() :: non_neg_integer().
-type shelves() :: #{index() => t()}.

-spec numbers() -> [index()].
numbers() -> lists:seq(0, ?SHELVES).

-spec number(Key :: term()) -> index().
number(Key) -> 1 + erlang:phash2(Key, ?SHELVES).

%% @doc Sorts pairs by the shelves of their keys, and keeps their order.
-spec by_number([{Key, Value}]) -> #{index() => [{Key, Value}]}.
by_number(Pairs) -> maps:groups_from_list(fun({Key, _}) -> number(Key) end, Pairs).

-spec merge(t(), t()) -> t().
merge(A, B) -> maps:merge_with(fun(_Key, One, Other) -> max(One, Other) end, A, B).

%% @doc Returns what a merge would add to `Known'.
-spec news(t(), Known :: t()) -> t().
news(Shelf, Known) ->
    maps:filter(fun(Key, Entry) -> not is_map_key(Key, Known) orelse Entry > map_get(Key, Known) end, Shelf).

%% @doc Adds or removes a key, in a term of the set's lock. The token exceeds the versions that a cluster has lost.
-spec change(Key :: term(), state(), veche:token(), t()) -> t().
change(Key, State, Token, Shelf) ->
    {Version, _} = maps:get(Key, Shelf, {0, removed}),
    Shelf#{Key => {max(Token, Version + 1), State}}.

%% @doc Returns the shelves of the first keys. Any change counts for more, even an earlier one.
-spec first([Key :: term()]) -> shelves().
first(Keys) ->
    Shelves = maps:map(fun(_, Pairs) -> maps:from_list(Pairs) end, by_number([{Key, {0, present}} || Key <- Keys])),
    Shelves#{0 => #{filled => {0, present}}}.

%% @doc Returns whether the shelf 0 records the first keys.
-spec is_filled(t()) -> boolean().
is_filled(Shelf) -> is_map_key(filled, Shelf).

-spec encode(t()) -> binary().
encode(Shelf) -> term_to_binary({?FORMAT, Shelf}).

-spec decode(binary() | undefined) -> {ok, t()} | error.
decode(undefined) ->
    {ok, #{}};
decode(Value) ->
    try
        {?FORMAT, Shelf} = binary_to_term(Value),
        true = lists:all(fun is_entry/1, maps:values(Shelf)),
        {ok, Shelf}
    catch
        error:_ -> error
    end.

-spec is_entry(term()) -> boolean().
is_entry({Version, State}) -> is_integer(Version) andalso Version >= 0 andalso lists:member(State, [present, removed]);
is_entry(_Other) -> false.
