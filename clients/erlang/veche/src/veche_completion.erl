%% @private
%% @doc Reads and writes the record that an election's work has finished, for the option `once'.
%%
%% The read is linearizable and is made in a term, and the write is fenced. So a master sees the record
%% of every earlier one. Both are repeated until they are answered, or the keeper kills the caller.
-module(veche_completion).

-export([is_finish/2, look_up/1, record/1, forget/1]).

-define(RETRY_MS, 50).

%% @doc Returns whether a child's exit means that its work has finished. A child may answer the signal
%% `shutdown' or an invalid term with `normal', and a supervisor that gives up exits with `shutdown'.
-spec is_finish(Reason :: term(), Interrupted :: boolean()) -> boolean().
is_finish({shutdown, completed}, _Interrupted) -> true;
is_finish(Reason, Interrupted) -> Reason =:= normal andalso not Interrupted.

-spec look_up(veche_term:t()) -> completed | due | {refused, binary()}.
look_up(Term) ->
    case veche_service:get(key(Term)) of
        {ok, undefined} ->
            due;
        {ok, _Record} ->
            completed;
        {error, {refused, Text}} ->
            {refused, <<"the key ", (key(Term))/binary, " cannot be read: ", Text/binary>>};
        {error, _} ->
            timer:sleep(?RETRY_MS),
            look_up(Term)
    end.

-spec record(veche_term:t()) -> completed | deposed | {refused, binary()}.
record(Term) ->
    case veche_service:put(Term, key(Term), <<"completed in term ", (integer_to_binary(veche_term:token(Term)))/binary>>) of
        ok ->
            completed;
        {error, deposed} ->
            deposed;
        {error, {refused, Text}} ->
            {refused, <<"the key ", (key(Term))/binary, " cannot be written: ", Text/binary>>};
        {error, unknown} ->
            timer:sleep(?RETRY_MS),
            record(Term)
    end.

-spec forget(Name :: binary()) -> ok | {error, unknown | {refused, binary()}}.
forget(Name) ->
    case veche_service:delete(key_of(Name)) of
        {error, deposed} -> {error, unknown};
        Result -> Result
    end.

-spec key(veche_term:t()) -> binary().
key(Term) -> key_of(veche_term:name(Term)).

-spec key_of(Name :: binary()) -> binary().
key_of(Name) -> <<Name/binary, ".done">>.
