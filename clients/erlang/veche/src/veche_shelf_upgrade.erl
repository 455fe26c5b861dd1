%% @private
%% @doc Converts a shard's list from the stored forms 1 and `moving'.
%%
%% The nodes that wrote the form 1 had an election for each key, and some may still run. They write it under the lock
%% `SET.keys', read it again in each term before they start the child, and refuse other forms. So a shard that finds it:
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

-export([convert/3]).

-define(RETRY_MS, 250).

-type entries() :: #{term() => {Version :: integer(), present | removed}}.

%% @doc Takes the next steps. After `ok', the caller reads the list again.
-spec convert(veche_shelf:t(), veche_shelf:form(), veche_shelf:source()) -> veche_shelf:result().
convert(#{set := Set} = Shelf, {moving, Entries}, Source) ->
    _ = [veche_shelf:locked({Set, Key}, fun(_Term) -> ok end) || Key <- maps:keys(Entries)],
    Keys = present(Entries),
    _ = Source =:= none orelse Keys =:= [] orelse report_dropped(Shelf, Keys -- Source()),
    veche_shelf:store(Shelf, Keys);
convert(Shelf, {1, Entries}, _Source) ->
    _ = [await_empty(Shelf, Key, true) || Key <- present(Entries)],
    case veche_shelf:exclusively(Shelf, fun(Form, Lock) -> close(Form, Shelf#{term := Lock}) end) of
        {error, _} = Error -> Error;
        _Written -> ok
    end.

-spec present(entries()) -> [term()].
present(Entries) -> [Key || {Key, {_, present}} <- maps:to_list(Entries)].

%% The put has the term of the lock, so that it cannot land after an old node's.
-spec close(veche_shelf:form(), veche_shelf:t()) -> veche_shelf:result().
close({1, Entries}, Shelf) -> veche_shelf:write(Shelf, {moving, Entries});
close(_Closed, _Shelf) -> ok.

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
