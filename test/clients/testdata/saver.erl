%% @doc Puts some values at once in one term, and prints for how many milliseconds. The arguments are their number and flags.
-module(saver).

-export([main/0]).

-spec main() -> ok.
main() ->
    [Count | Flags] = init:get_plain_arguments(),
    logger:set_primary_config(level, error),
    ok = application:set_env([{veche, [{args, Flags}]}]),
    {ok, _} = application:ensure_all_started(veche),
    {ok, {Micros, true}} = veche:trans(job, fun(Term) -> timer:tc(fun save/2, [Term, list_to_integer(Count)]) end, infinity),
    io:format("~b~n", [Micros div 1000]),
    init:stop().

-spec save(veche:mandate(), pos_integer()) -> boolean().
save(Term, Count) ->
    Put = fun(N) -> exit(veche:put(Term, "Erlang/" ++ integer_to_list(N), binary:copy(<<"v">>, 200))) end,
    Savers = [spawn_monitor(fun() -> Put(N) end) || N <- lists:seq(1, Count)],
    [ok] = lists:usort([receive {'DOWN', _, process, _, Outcome} -> Outcome end || _ <- Savers]),
    veche:valid(Term).
