%% @private
%% @doc Reads and writes the shelves of a set in the cluster. Each function waits, so the set calls it in a process of
%% its own.
%%
%% The shelf N of the set `tenants' is the value `tenants.keys.N'. A node writes only under the lock `tenants.keys', and
%% the writes are fenced. So each one contains all that were made before.
-module(veche_set_store).

-export([key/2, read/2, write/3, fill/2]).

-export_type([change/0, result/0]).

%% How long a node waits for the lock before the set asks again.
-define(LOCK_MS, 60000).
%% How long a node that finds no keys leaves the lock to nodes that have survived a loss of values.
-define(SURVIVORS_MS, 2000).

%% A change is dropped once its caller has stopped waiting.
-type change() :: {Keys :: [term()], veche_shelf:state(), Deadline :: integer() | infinity}.
%% The shelves as they are stored.
-type result() :: {ok, veche_shelf:shelves()} | {error, {refused, binary()} | term()}.

-spec key(atom(), veche_shelf:index()) -> binary().
key(Set, Number) -> <<(lock(Set))/binary, $., (integer_to_binary(Number))/binary>>.

-spec lock(atom()) -> binary().
lock(Set) -> <<(atom_to_binary(Set))/binary, ".keys">>.

%% @doc Makes a linearizable read.
-spec read(atom(), veche_shelf:index()) -> result().
read(Set, Number) ->
    case veche_service:get(key(Set, Number)) of
        {ok, Value} ->
            case veche_shelf:decode(Value) of
                {ok, Shelf} -> {ok, #{Number => Shelf}};
                error -> {error, {refused, <<"the key ", (key(Set, Number))/binary, " holds no keys of a set">>}}
            end;
        {error, _} = Error ->
            Error
    end.

%% @doc Merges some shelves into the stored ones, and then makes changes. `Known' must have the shelves of those.
-spec write(atom(), Known :: veche_shelf:shelves(), [change()]) -> result().
write(Set, Known, Changes) ->
    locked(Set, fun(Term) ->
        Now = veche_term:clock(),
        Pairs = [{Key, State} || {Keys, State, Deadline} <- Changes, Now < Deadline, Key <- Keys],
        store(Set, Term, Known, veche_shelf:by_number(Pairs))
    end).

%% @doc Stores the first keys, unless a node has done so, or has stored again what it knew.
-spec fill(atom(), fun(() -> [term()])) -> result().
fill(Set, First) ->
    %% Once the lock is granted, the other nodes can get it too.
    Looked = locked(Set, fun(_Term) -> read(Set, 0) end),
    unless_filled(Looked, fun() ->
        _ = veche_app:mode() =:= local orelse timer:sleep(?SURVIVORS_MS),
        Keys = First(),
        _ = [veche_name:checked({Set, Key}) || Key <- Keys],
        Store = fun(Term) -> store(Set, Term, veche_shelf:first(Keys), #{}) end,
        locked(Set, fun(Term) -> unless_filled(read(Set, 0), fun() -> Store(Term) end) end)
    end).

-spec unless_filled(result(), fun(() -> result())) -> result().
unless_filled({ok, #{0 := Shelf}} = Found, Fill) ->
    case veche_shelf:is_filled(Shelf) of
        true -> Found;
        false -> Fill()
    end;
unless_filled(Error, _Fill) ->
    Error.

-spec locked(atom(), fun((veche:mandate()) -> result())) -> result().
locked(Set, Fun) ->
    case veche_lock:run_here(lock(Set), lock(Set), Fun, ?LOCK_MS) of
        {ok, Result} -> Result;
        {error, _} = Error -> Error
    end.

%% The shelf 0 comes last, since it says that the others are complete.
-spec store(atom(), veche:mandate(), veche_shelf:shelves(), map()) -> result().
store(Set, Term, Known, Changes) ->
    Store = fun
        ({Number, Own}, {ok, Done}) ->
            case store(Set, Term, Number, Own, maps:get(Number, Changes, [])) of
                {ok, Stored} -> {ok, maps:merge(Done, Stored)};
                Error -> Error
            end;
        (_Shelf, Error) ->
            Error
    end,
    lists:foldr(Store, {ok, #{}}, lists:keysort(1, maps:to_list(Known))).

-spec store(atom(), veche:mandate(), veche_shelf:index(), veche_shelf:t(), [{term(), veche_shelf:state()}]) -> result().
store(Set, Term, Number, Own, Changes) ->
    case read(Set, Number) of
        {ok, #{Number := Stored}} ->
            Change = fun({Key, State}, Shelf) -> veche_shelf:change(Key, State, veche_term:token(Term), Shelf) end,
            New = lists:foldl(Change, veche_shelf:merge(Stored, Own), Changes),
            case New =:= Stored orelse veche_service:put(Term, key(Set, Number), veche_shelf:encode(New)) of
                {error, _} = Error -> Error;
                _Stored -> {ok, #{Number => New}}
            end;
        Error ->
            Error
    end.
