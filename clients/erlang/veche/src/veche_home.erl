%% @private
%% @doc Finds the directory in which a listed node keeps its vote, and tells what release is running.
-module(veche_home).

-export([directory/1, path/1, floor_file/1, release_name/0, release_around/1]).

-include_lib("kernel/include/file.hrl").

%% @doc Returns a directory that the steward can write or create. Throws if there is none.
%%
%% The first place that is named decides. Falling back on another would lose the vote whenever a disk is not mounted.
-spec directory(node()) -> file:filename().
directory(Node) ->
    _ = place() =/= [] orelse refuse("none of STATE_DIRECTORY, XDG_STATE_HOME and HOME is an absolute path", []),
    [{Variable, Place}] = place(),
    [Directory] = path(Node),
    case is_usable(Variable, Place) andalso prepare(Directory) of
        ok -> Directory;
        false -> refuse("~s is ~ts, which is no directory", [Variable, hd(Place)]);
        {error, Why} -> refuse("~ts, which follows from ~s, cannot be written: ~ts", [Directory, Variable, Why])
    end.

%% @doc Returns the path of that directory, if there is a place for it. It creates nothing.
-spec path(node()) -> [file:filename()].
path(Node) ->
    [filename:join(Place ++ ["veche" | release_name()] ++ [atom_to_list(Node)]) || {_, Place} <- place()].

%% @doc Returns the file in which voters note how large the tokens are, if there is a place for it. Its path has
%% neither the node's nor the release's name, so that it outlasts a renaming.
-spec floor_file(Tag :: string()) -> [file:filename()].
floor_file(Tag) ->
    [filename:join(Place ++ ["veche", "tokens-" ++ Tag]) || {Variable, Place} <- place(), is_usable(Variable, Place)].

%% @doc Returns the name of the running release, if there is one. It is the same for all versions and nodes.
-spec release_name() -> [string()].
release_name() ->
    [Name || {Name, _} <- [init:script_id()], release() =/= [], Name =/= "Erlang/OTP"].

%% @doc Returns the root of the running release if a directory lies inside it. The directory need not exist.
-spec release_around(file:filename_all()) -> [file:filename()].
release_around(Directory) ->
    [Root || Root <- release(), lists:member(identity(Root), ancestors(existing(filename:absname(Directory))))].

%% systemd separates several directories by colons. A relative path would depend on where the node is started.
-spec place() -> [{Variable :: string(), [string(), ...]}].
place() ->
    Places = [
        {"STATE_DIRECTORY", [hd(string:split(os:getenv("STATE_DIRECTORY", ""), ":"))]},
        {"XDG_STATE_HOME", [os:getenv("XDG_STATE_HOME", "")]},
        {"HOME", [os:getenv("HOME", ""), ".local", "state"]}
    ],
    lists:sublist([Place || {_, ["/" ++ _ | _]} = Place <- Places], 1).

%% By its specification, XDG_STATE_HOME is created when it is needed.
-spec is_usable(string(), [string(), ...]) -> boolean().
is_usable(Variable, [Top | _]) -> Variable =:= "XDG_STATE_HOME" orelse filelib:is_dir(Top).

%% The steward creates the last part, with permissions of its choice.
-spec prepare(file:filename()) -> ok | {error, unicode:chardata()}.
prepare(Directory) ->
    Created = filelib:ensure_dir(Directory),
    Nearest = existing(Directory),
    case {Created, file:read_file_info(Nearest)} of
        {ok, {ok, #file_info{type = directory, access = read_write}}} -> ok;
        {{error, Why}, {ok, #file_info{type = directory, access = read_write}}} -> {error, file:format_error(Why)};
        {_, {ok, #file_info{type = directory}}} -> {error, [Nearest, " is read-only for this user"]};
        _ -> {error, [Nearest, " is no directory"]}
    end.

%% A release has its applications in ROOT/lib, whether or not it includes Erlang.
-spec release() -> [file:filename()].
release() ->
    Libraries = [filename:dirname(filename:absname(Own)) || Own <- [code:lib_dir(veche)], is_list(Own)],
    Roots = [filename:dirname(Library) || Library <- Libraries, filename:basename(Library) =:= "lib"],
    [Root || Root <- Roots, filelib:is_dir(filename:join(Root, "releases"))].

-spec existing(file:filename_all()) -> file:filename_all().
existing(Path) ->
    case identity(Path) =/= none orelse filename:dirname(Path) =:= Path of
        true -> Path;
        false -> existing(filename:dirname(Path))
    end.

%% The kernel resolves "..", so a link that leads out of the release does not count as inside.
-spec ancestors(file:filename_all()) -> [term()].
ancestors(Path) ->
    Parent = filename:join(Path, ".."),
    case {identity(Path), identity(Parent)} of
        {none, _} -> [];
        {Top, Top} -> [Top];
        {Own, _} -> [Own | ancestors(Parent)]
    end.

-spec identity(file:filename_all()) -> {term(), term()} | none.
identity(Path) ->
    case file:read_file_info(Path) of
        {ok, #file_info{major_device = Device, inode = Inode}} -> {Device, Inode};
        {error, _} -> none
    end.

-spec refuse(string(), [term()]) -> no_return().
refuse(Why, Args) ->
    Remedy = "Set data_dir to a writable directory that outlasts deploys, or give the systemd unit a StateDirectory",
    veche_config:refuse(no_data_dir, "this node has no place for its vote, since " ++ Why ++ ". " ++ Remedy, Args).
