%% @private
%% @doc The operating system's processes behind ports, as /proc shows them. Without /proc there are none.
-module(veche_os).

-export([forker/0, children/1, identify/1, exists/1, gone/1, kill/1, uptime/0]).

-export_type([id/0, program/0]).

-type id() :: pos_integer().
%% The time of its start tells a program from a later process with the same id.
-opaque program() :: {id(), Started :: binary()}.

%% @doc Returns the process that starts all programs of this node.
-spec forker() -> id() | undefined.
forker() ->
    Lists = filelib:wildcard("/proc/" ++ os:getpid() ++ "/task/*/children"),
    case [Id || List <- Lists, Id <- ids(read(List)), read(path(Id, "comm")) =:= <<"erl_child_setup\n">>] of
        [Id] -> Id;
        _ -> undefined
    end.

%% @doc Returns the children of a process with one thread.
-spec children(id() | undefined) -> [id()].
children(undefined) -> [];
children(Id) -> ids(read(path(Id, "task/" ++ integer_to_list(Id) ++ "/children"))).

%% @doc Returns the process with an id, unless it has ended.
-spec identify(id()) -> [program()].
identify(Id) ->
    %% The start is field 22; field 2 is a name in parentheses, which may contain anything.
    case binary:split(lists:last(binary:split(read(path(Id, "stat")), <<") ">>, [global])), <<" ">>, [global]) of
        Fields when length(Fields) >= 20 -> [{Id, lists:nth(20, Fields)}];
        _ -> []
    end.

-spec exists(program()) -> boolean().
exists({Id, _} = Program) ->
    identify(Id) =:= [Program].

%% @doc Returns whether an id is certainly unused. It opens no file, of which the node may have none left.
-spec gone(id()) -> boolean().
gone(Id) ->
    file:read_file_info(path(Id, "stat"), [raw]) =:= {error, enoent}.

%% @doc Sends SIGKILL to the process groups of programs.
-spec kill([program()]) -> ok.
kill([]) ->
    ok;
kill(Programs) ->
    %% A program that has just been forked leads no group yet.
    Targets = [integer_to_list(Sign * Id) || {Id, _} <- Programs, Sign <- [1, -1]],
    Args = ["-c", "kill -s KILL -- \"$@\" 2>/dev/null", "sh" | Targets],
    %% os:cmd/1 would wait for a process of normal priority.
    Port = open_port({spawn_executable, "/bin/sh"}, [{args, Args}, in, exit_status]),
    receive
        {Port, {exit_status, _}} -> ok
    end.

%% @doc Returns the milliseconds since the machine's start, including those in suspend.
-spec uptime() -> integer() | unknown.
uptime() ->
    try
        round(1000 * binary_to_float(hd(binary:split(read("/proc/uptime"), <<" ">>))))
    catch
        error:badarg -> unknown
    end.

path(Id, Name) -> "/proc/" ++ integer_to_list(Id) ++ "/" ++ Name.

ids(Text) -> [binary_to_integer(Word) || Word <- binary:split(Text, <<" ">>, [global, trim_all])].

%% A raw file does not wait for the file server.
read(Path) ->
    case file:open(Path, [read, raw, binary]) of
        {ok, File} ->
            Text = read(File, <<>>),
            _ = file:close(File),
            Text;
        {error, _} ->
            <<>>
    end.

read(File, Text) ->
    case file:read(File, 4096) of
        {ok, More} -> read(File, <<Text/binary, More/binary>>);
        _ -> Text
    end.
