%% @private
%% @doc Takes the keys of a shard over from the nodes of 6506bfc4, during a rolling deploy.
%%
%% This module is a migration of stored data. A release that no longer runs beside 6506bfc4 can replace it by
%% {@link present/1}, which decodes the forms 1 and `moving'.
%%
%% A node of 6506bfc4 has an election for each key. It writes the form 1 under the lock `SET.keys', reads it again in
%% each term before it starts the child, and refuses other forms. So a shard that finds that form, or none:
%%
%% <ol>
%% <li>waits until its keys' elections are empty, so that the old nodes serve for as long as they run;</li>
%% <li>rewrites the list as `moving' under that lock, after which no old node starts one of them;</li>
%% <li>takes each key's election as a lock, and so waits for any child that still runs;</li>
%% <li>writes the form 2.</li>
%% </ol>
%%
%% Safety rests on the steps 2 and 3. The members of an election may lag, and without `moving' the next master would
%% skip the step 3.
-module(veche_shelf_upgrade).

-export([convert/3, election/1]).

-define(RETRY_MS, 250).

-type entries() :: #{term() => {Version :: integer(), present | removed}}.

%% @doc Takes the next steps. After `ok', the caller reads the list again.
-spec convert(veche_shelf:t(), veche_shelf:form(), veche_shelf:source()) -> veche_shelf:result().
convert(#{set := Set} = Shelf, {moving, Entries}, Source) ->
    _ = [locked({Set, Key}, fun(_Term) -> ok end) || Key <- maps:keys(Entries)],
    Keys = present(Entries),
    _ = Source =:= none orelse Keys =:= [] orelse report_dropped(Shelf, Keys -- Source()),
    veche_shelf:store(Shelf, Keys);
convert(Shelf, {1, Entries}, _Source) ->
    _ = [await_empty(Shelf, Key, true) || Key <- present(Entries)],
    close(Shelf, #{});
%% After a witness has lost its values, old nodes still run the keys that they remember. One key shows them.
convert(Shelf, none, Source) ->
    Keys = [Key || Source =/= none, veche_app:mode() =:= ephemeral, [Key | _] <- [Source()], is_name(Key)],
    _ = [await_empty(Shelf, Key, true) || Key <- Keys],
    close(Shelf, maps:from_keys(Keys, {0, removed})).

%% @doc Returns the election that a key has on the old nodes, through which new ones can call it meanwhile.
-spec election(veche:name()) -> binary() | none.
election(Name) ->
    try
        veche_name:checked(Name)
    catch
        error:_ -> none
    end.

-spec is_name(term()) -> boolean().
is_name(Key) -> election({set, Key}) =/= none.

-spec present(entries()) -> [term()].
present(Entries) -> [Key || {Key, {_, present}} <- maps:to_list(Entries)].

%% The put has the term of the lock, so that it cannot land after an old node's.
-spec close(veche_shelf:t(), entries()) -> ok | {error, {refused, binary()}}.
close(#{set := Set} = Shelf, Further) ->
    Close = fun(Term) ->
        case veche_shelf:read(Shelf) of
            {ok, {1, Entries}} -> veche_shelf:write(Shelf#{term := Term}, {moving, maps:merge(Further, Entries)});
            {ok, none} -> veche_shelf:write(Shelf#{term := Term}, {moving, Further});
            {ok, _Closed} -> ok;
            {error, _} = Error -> Error
        end
    end,
    case locked(<<(atom_to_binary(Set))/binary, ".keys">>, Close) of
        {error, _} = Error -> Error;
        _Written -> ok
    end.

-spec locked(veche:name(), fun((veche:mandate()) -> Result)) -> Result.
locked(Name, Fun) ->
    case veche:trans(Name, Fun, infinity) of
        {ok, Result} ->
            Result;
        {error, {refused, _} = Reason} ->
            exit(Reason);
        {error, _} ->
            timer:sleep(?RETRY_MS),
            locked(Name, Fun)
    end.

-spec await_empty(veche_shelf:t(), term(), First :: boolean()) -> ok.
await_empty(#{set := Set, index := N} = Shelf, Key, First) ->
    case veche_service:members(veche_name:key({Set, Key}), infinity) of
        {ok, [{_, Node} | _]} ->
            Facts = #{name => veche_place:shard(Set, N), set => Set, node => Node},
            _ = First andalso veche_events:emit(set_waiting, Facts),
            timer:sleep(?RETRY_MS),
            await_empty(Shelf, Key, false);
        _ ->
            ok
    end.

-spec report_dropped(veche_shelf:t(), [term()]) -> ok.
report_dropped(_Shelf, []) ->
    ok;
report_dropped(#{set := Set}, [Key | _] = Keys) ->
    veche_events:emit(keys_dropped, #{name => Set, keys => length(Keys), key => Key}).
