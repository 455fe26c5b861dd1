%% @doc Takes a free lock some times, or with 0 leads until SIGTERM. The arguments are the store and that number.
-module(contender).

-export([main/1, start_job/0]).

-spec main([string()]) -> ok.
main([Store, Turns]) ->
    logger:set_primary_config(level, error),
    ok = application:set_env([{veche, [{store, Store}]}]),
    {ok, _} = application:ensure_all_started(veche),
    case list_to_integer(Turns) of
        0 ->
            {ok, _} = veche:start_child(job, #{id => job, start => {?MODULE, start_job, []}}),
            ok;
        Count ->
            [{ok, ok} = veche:trans(job, fun(_) -> step() end, infinity) || _ <- lists:seq(1, Count)],
            init:stop()
    end.

-spec start_job() -> {ok, pid()}.
start_job() -> {ok, spawn_link(fun() -> step(), timer:sleep(infinity) end)}.

-spec step() -> ok.
step() -> io:format("~b~n", [os:system_time(nanosecond)]).
