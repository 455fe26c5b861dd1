%% @private
%% @doc Holds the steward's life lanes, which then close only when both processes have died.
%%
%% A port or socket is closed when its owner ends, while jobs may still run. So the descriptor is a bare
%% number that nothing owns. If the process below is killed, the descriptor stays open.
-module(veche_hold).

-export([start/3]).

%% How long the steward may take to send the descriptor.
-define(PATIENCE_MS, 60000).

%% @doc Carries out the line hold: keeps the steward's descriptor until a time after its port has closed.
-spec start(port(), binary(), non_neg_integer()) -> ok.
start(Port, Name, KeepMs) ->
    _ = spawn(fun() ->
        %% The application's stop kills the processes of its group leader.
        group_leader(whereis(init), self()),
        Monitor = monitor(port, Port),
        lists:foreach(fun(Fd) -> keep(Fd, Monitor, KeepMs) end, take(Name))
    end),
    ok.

%% After any failure the steward does without.
take(Name) ->
    try
        {ok, Socket} = socket:open(local, stream, default),
        ok = socket:connect(Socket, #{family => local, path => <<0, Name/binary>>}),
        {ok, #{ctrl := [#{type := rights, data := <<Fd:32/native>>}]}} =
            socket:recvmsg(Socket, 0, 0, [cmsg_cloexec], ?PATIENCE_MS),
        _ = socket:send(Socket, <<0>>),
        _ = socket:close(Socket),
        [Fd]
    catch
        error:_ -> []
    end.

keep(Fd, Monitor, KeepMs) ->
    receive
        {'DOWN', Monitor, port, _, _} -> timer:sleep(KeepMs)
    end,
    %% No documented function closes a bare descriptor. Without this one, each steward leaves one open.
    try
        {ok, File} = prim_file:file_desc_to_ref(Fd, [read]),
        file:close(File)
    catch
        error:_ -> ok
    end.
