%% @private
%% @doc The operating system's process `veche elect --stdio' behind a port.
-module(veche_port).

-export([open/2, write/2, send/2, close/2, hear_out/3, kill/1]).

%% @doc Starts a steward. Its port never suspends a writer, even if the pipe is full; the queue is
%% bounded since a steward that does not read is killed.
-spec open(veche_config:command(), Known :: binary()) -> {ok, port()} | {error, term()}.
open({Program, Args, Variables} = Command, Known) ->
    EndsItself = {"VECHE_ENDS_ITSELF", veche_overdue:wanted(Command) andalso "1"},
    Abilities = [{"VECHE_HOLD", "1"}, {"VECHE_YIELD", "own"}, {"VECHE_LOG", "lines"}, {"VECHE_LASTING", "1"}],
    Deploy = {"VECHE_DEPLOY", veche_deploy:word()},
    Loss = {"VECHE_LOSS", "1"},
    Others = Abilities ++ Variables(),
    Options = [
        {args, Args},
        {env, [{"VECHE_KNOWN", binary_to_list(Known)}, Deploy, Loss, EndsItself] ++ Others},
        {line, 65536},
        {busy_limits_port, disabled},
        {busy_limits_msgq, disabled},
        binary,
        exit_status
    ],
    try
        {ok, open_port({spawn_executable, Program}, Options)}
    catch
        error:Reason -> {error, {cannot_run, Program, Reason}}
    end.

-spec write(port(), [veche_line:word()]) -> ok.
write(Port, Words) ->
    send(Port, veche_line:encode(Words)).

%% @doc Writes an encoded line. If the port has closed, its owner learns of that by a message.
-spec send(port(), iodata()) -> ok.
send(Port, Line) ->
    try port_command(Port, Line) of
        true -> ok
    catch
        error:badarg -> ok
    end.

%% @doc Closes the steward's input and waits for its exit, until which a voter holds its address and
%% data directory. A closed port reports no exit, so this polls.
-spec close(port(), pos_integer()) -> ok.
close(Port, Timeout) ->
    Deadline = veche_term:clock() + Timeout,
    lists:foreach(fun(OsPid) -> await_exit(OsPid, Deadline) end, detach(Port)).

%% @doc Like {@link close/2}, by the line `close'. A port cannot be closed in one direction, and the steward
%% still has things to log. `Partial' is the beginning of its next line.
-spec hear_out(port(), Partial :: iodata(), pos_integer()) -> ok.
hear_out(Port, Partial, Timeout) ->
    write(Port, [close]),
    pass_log(Port, Partial, erlang:start_timer(Timeout, self(), late)).

-spec pass_log(port(), iodata(), reference()) -> ok.
pass_log(Port, Partial, Timer) ->
    receive
        {Port, {data, {noeol, Part}}} ->
            pass_log(Port, [Partial, Part], Timer);
        {Port, {data, {eol, Part}}} ->
            case iolist_to_binary([Partial, Part]) of
                <<"log ", _/binary>> = Line -> veche_events:steward_log(Line);
                <<"fatal ", Text/binary>> -> veche_events:steward_log(<<"log error ", Text/binary>>);
                _ -> ok
            end,
            pass_log(Port, [], Timer);
        {Port, {exit_status, _}} -> ok;
        {'EXIT', Port, _} -> ok;
        {timeout, Timer, late} -> ok
    end.

%% @doc Kills the steward, without waiting.
-spec kill(port()) -> ok.
kill(Port) ->
    lists:foreach(fun(OsPid) -> spawn(os, cmd, ["kill -s KILL " ++ OsPid]) end, detach(Port)).

detach(Port) ->
    try
        {os_pid, OsPid} = erlang:port_info(Port, os_pid),
        port_close(Port),
        [integer_to_list(OsPid)]
    catch
        %% It has exited already.
        error:_ -> []
    end.

await_exit(OsPid, Deadline) ->
    case veche_term:clock() < Deadline andalso os:cmd("kill -s 0 " ++ OsPid) =:= "" of
        true ->
            timer:sleep(10),
            await_exit(OsPid, Deadline);
        false ->
            ok
    end.
