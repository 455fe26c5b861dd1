%% @doc Takes a free lock some times, or with 0 leads until SIGTERM. The arguments are the store and that number.
-module(contender).

-export([main/1, start/2, stop/1, init/1, start_job/0]).

-spec main([string()]) -> ok.
main([Store, Turns]) ->
    logger:set_primary_config(level, error),
    ok = application:set_env([{veche, [{store, Store}]}]),
    {ok, _} = application:ensure_all_started(veche),
    case list_to_integer(Turns) of
        0 ->
            Job = veche:child_spec(job, #{id => job, start => {?MODULE, start_job, []}}),
            ok = application:load({application, contender, [{mod, {?MODULE, Job}}]}),
            application:start(contender);
        Count ->
            [{ok, ok} = veche:trans(job, fun(_) -> step() end, infinity) || _ <- lists:seq(1, Count)],
            init:stop()
    end.

-spec start(application:start_type(), supervisor:child_spec()) -> supervisor:startlink_ret().
start(_Type, Job) -> supervisor:start_link(?MODULE, Job).

-spec stop(term()) -> ok.
stop(_State) -> ok.

-spec init(supervisor:child_spec()) -> {ok, {supervisor:sup_flags(), [supervisor:child_spec()]}}.
init(Job) -> {ok, {#{}, [Job]}}.

-spec start_job() -> {ok, pid()}.
start_job() -> {ok, spawn_link(fun() -> step(), timer:sleep(infinity) end)}.

-spec step() -> ok.
step() -> io:format("~b~n", [os:system_time(nanosecond)]).
