%% @doc A master whose first job starts the workers. A line on its input ends the job.
-module(master).

-export([main/1, init/1, start_job/1]).

-spec main([string()]) -> no_return().
main([Endpoint]) ->
    persistent_term:put(heap, binary:copy(binary:copy(<<1>>, 1 bsl 20), list_to_integer(os:getenv("MASTER_MIB", "0")))),
    ok = application:set_env([{veche, [{endpoints, Endpoint}, {ttl, 4000}]}]),
    {ok, _} = application:ensure_all_started(veche),
    process_flag(trap_exit, true),
    %% A debugger has cleared all trace patterns.
    erlang:trace_pattern({erlang, '_', '_'}, false, [meta]),
    {ok, _} = supervisor:start_link(?MODULE, self()),
    Job = receive {started, Pid} -> Pid end,
    spawn(os, cmd, [work("outsider")]),
    case io:get_line("") of
        "crash\n" -> exit(Job, crash);
        _ -> veche:resign(job)
    end,
    io:get_line(""),
    halt().

-spec init(pid()) -> {ok, {supervisor:sup_flags(), [supervisor:child_spec()]}}.
init(Main) ->
    {ok, {#{intensity => 0}, [veche:child_spec(job, #{id => job, start => {?MODULE, start_job, [Main]}})]}}.

-spec start_job(pid()) -> {ok, pid()}.
start_job(Main) ->
    First = not filelib:is_file("steps"),
    {ok, spawn_link(fun() -> First andalso start_programs(Main), timer:sleep(infinity) end)}.

start_programs(Main) ->
    port_close(open_port({spawn_executable, "/bin/sh"}, [{args, ["-c", "sh workers marked; " ++ work("closed")]}])),
    await_step(),
    os:cmd("sh workers marked; (" ++ work("orphan") ++ ") >/dev/null 2>&1 &"),
    spawn(os, cmd, ["sh workers marked; sh workers"]),
    Main ! {started, self()}.

await_step() ->
    filelib:is_file("steps") orelse (timer:sleep(10) =:= ok andalso await_step()).

work(Name) -> "while echo " ++ Name ++ " >>steps; do sleep 0.05; done".
