%% @doc An application whose job prints steps for package journal while it is the master.
-module(scheduler).

-behaviour(application).
-behaviour(supervisor).

-export([main/0, start/2, stop/1, init/1, start_job/0]).

-spec main() -> ok.
main() ->
    Flags = [Flag || "--" ++ [_ | _] = Flag <- init:get_plain_arguments()],
    Settings = [setting(string:split(Flag, "=")) || Flag <- Flags],
    Args = ["--log-format=text" | proplists:get_all_values(args, Settings)],
    ok = application:load(veche),
    Own = [{program, os:getenv("PROGRAM")}, {args, Args}],
    ok = application:set_env([{veche, Own ++ proplists:delete(args, Settings)}]),
    ok = application:load({application, ?MODULE, [{mod, {?MODULE, []}}, {applications, [veche]}]}),
    {ok, _} = application:ensure_all_started(?MODULE, permanent),
    ok.

setting(["--secret-file", File]) -> {secret_file, File};
setting(["--witness", Witness]) -> {witness, Witness};
setting(["--witness-timeout", Time]) -> {witness_timeout, milliseconds(Time)};
%% A package keeps its default pause.
setting(["--crash-pause", "0s"]) -> {crash_pause, 1000};
setting(["--crash-pause", Time]) -> {crash_pause, milliseconds(Time)};
setting(Other) -> {args, lists:append(lists:join("=", Other))}.

milliseconds(Time) ->
    {Seconds, "s"} = string:to_integer(Time),
    1000 * Seconds.

-spec start(application:start_type(), []) -> supervisor:startlink_ret().
start(_, []) ->
    io:format("the candidate has started at ~b~n", [os:system_time(microsecond)]),
    supervisor:start_link(?MODULE, []).

-spec stop(term()) -> ok.
stop(_) -> ok.

-spec init([]) -> {ok, {supervisor:sup_flags(), [supervisor:child_spec()]}}.
init([]) ->
    {ok, {#{}, [veche:child_spec(job, #{id => job, start => {?MODULE, start_job, []}})]}}.

-spec start_job() -> {ok, pid()}.
start_job() ->
    {ok, Term} = veche:term(job),
    {ok, spawn_link(fun() -> job(Term) end)}.

job(Term) ->
    spawn_link(fun() -> ok = veche:follow("origin"), recall(Term) end),
    spawn_link(fun fail_on_demand/0),
    work(Term).

work(Term) ->
    Now = os:system_time(microsecond),
    veche:valid(Term) andalso io:format("step ~s ~b ~b~n", [os:getpid(), veche:token(Term), Now]),
    timer:sleep(5),
    work(Term).

-spec fail_on_demand() -> no_return().
fail_on_demand() ->
    timer:sleep(500),
    {error, _} = file:delete("/tmp/fail"),
    fail_on_demand().

%% Prints the stored value. A master that finds none stores its token.
recall(Term) ->
    receive
        {veche, _, {value, undefined}} -> store(Term), recall(Term);
        {veche, _, {value, Value}} -> io:format("the master with token ~b reads ~s~n", [veche:token(Term), Value])
    end.

store(Term) ->
    veche:put(Term, "origin", integer_to_list(veche:token(Term))) =:= {error, unknown} andalso store(Term).
