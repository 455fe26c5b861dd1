%% @private
%% @doc Asks the steward for the last terms of elections.
-module(veche_history).

-export([terms/1]).

-define(WAIT_MS, 10000).

%% @doc Returns the terms of the election in the list, or of all if that is empty.
-spec terms([binary()]) -> {ok, [veche:term_record()]} | {error, unavailable | {refused, binary()}}.
terms(Election) ->
    case veche_service:history(Election, ?WAIT_MS) of
        {ok, Words} ->
            {ok, records(Words)};
        {error, {refused, _}} = Refusal ->
            Refusal;
        {error, _} ->
            {error, unavailable}
    end.

-spec records([binary()]) -> [veche:term_record()].
records([Election, Master, Token, Since, Until, Reason, Detail | Rest]) ->
    Record = #{
        election => Election,
        master => Master,
        token => veche_line:number(Token),
        since => date(veche_line:number(Since)),
        until => date(veche_line:number(Until)),
        reason => reason(Reason),
        detail => Detail
    },
    [Record | records(Rest)];
records(_) ->
    [].

-spec date(integer()) -> binary() | undefined.
date(Ms) when Ms > 0 -> list_to_binary(calendar:system_time_to_rfc3339(Ms, [{unit, millisecond}, {offset, "Z"}]));
date(_Ms) -> undefined.

%% Other nodes have written these words, so none may make a new atom.
-spec reason(binary()) -> atom().
reason(<<>>) ->
    undefined;
reason(Word) ->
    Known = [stopped, finished, yielded, declined, failed, unfit, stalled, died, lost, deleted],
    hd([Reason || Reason <- Known, atom_to_binary(Reason) =:= Word] ++ [unknown]).
