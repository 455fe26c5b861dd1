#!/usr/bin/env escript
%% Usage: escript src/build_program.escript PRIV
%%
%% Puts the program into the directory PRIV, as OS/ARCH/veche. rebar3 and mix run this script in the
%% application's directory. The program comes from the first of these that the package has:
%%
%%   programs.config   A package of make dist unpacks the program.
%%   release.config    A published release downloads it.
%%   Veche's source    A package from git builds it with Go.
%%
%% The script fails if it cannot provide the program, unless VECHE_PLATFORM is none.
-mode(compile).

%% The top of Veche's source. In a sparse checkout only git has its files.
-define(TOP, "../../..").

-define(ADVICE,
    "With VECHE_PLATFORM=none, the package compiles without the program; then put veche on the path where your\n"
    "application runs. See Veche's docs/start/install.md."
).

-spec main([string()]) -> ok.
main([Directory]) ->
    Priv = filename:absname(Directory),
    ok = io:setopts(standard_error, [{encoding, unicode}]),
    try
        case os:getenv("VECHE_PLATFORM", "") of
            "none" -> clear(Priv);
            "" -> provide(Priv, host());
            Wanted -> provide(Priv, Wanted)
        end
    catch
        throw:Why ->
            clear(Priv),
            say("veche: the package lacks its program, because ~ts~n~s", [Why, ?ADVICE]),
            halt(1)
    end.

host() ->
    (load("src/veche_program.erl")):platform().

load(File) ->
    {ok, Module, Code} = compile:file(File, [binary]),
    {module, Module} = code:load_binary(Module, "", Code),
    Module.

%% The file VERSION is written last, and tells whether the program is up to date.
provide(Priv, Platform) ->
    re:run(Platform, "^\\w+/\\w+$", [unicode]) =/= nomatch orelse
        throw(["VECHE_PLATFORM is ", Platform, ", but a platform is written like linux/arm64."]),
    Program = filename:join([Priv, Platform, "veche"]),
    Stamp = filename:join([Priv, Platform, "VERSION"]),
    {Version, Make} =
        case {file:consult("programs.config"), release()} of
            {{ok, [{Packaged, Parts}]}, _} -> {Packaged, fun() -> unpack(Parts, Platform, Priv, Program) end};
            {{error, enoent}, {Tag, Files}} -> from_release(Tag, Files, Platform, Priv, Program);
            {{error, enoent}, none} -> from_source(version(), Platform, Priv, Program)
        end,
    case is_fixed(Version) andalso file:read_file(Stamp) =:= {ok, list_to_binary(Version)} of
        true ->
            ok;
        false ->
            clear(Priv),
            ok = filelib:ensure_dir(Program),
            Make(),
            ok = file:change_mode(Program, 8#755),
            ok = file:write_file(Stamp, Version)
    end.

is_fixed(Version) ->
    not lists:any(fun(End) -> lists:suffix(End, Version) end, ["-dirty", ".changed", "+source"]).

clear(Priv) ->
    case file:del_dir_r(Priv) of
        ok -> ok;
        {error, enoent} -> ok
    end.

%% Hex limits the size of a package, so the compressed program is cut into packages beside this one.
unpack(Parts, Platform, Priv, Program) ->
    case lists:keyfind(Platform, 1, Parts) of
        {_, Packages} -> ok = file:write_file(Program, zlib:gunzip([part(P) || P <- Packages]));
        false -> throw(only_for(Parts, Platform))
    end,
    copy_licences(Priv).

only_for(Programs, Platform) ->
    ["this release has it only for ", lists:join(", ", [element(1, P) || P <- Programs]), ", and not for ", Platform, "."].

copy_licences(Priv) ->
    [{ok, _} = file:copy(Name, filename:join(Priv, Name)) || Name <- ["LICENSE", "THIRD-PARTY.txt"]].

part(Package) ->
    case file:read_file(filename:join(["..", Package, "program.part"])) of
        {ok, Bytes} -> Bytes;
        {error, _} -> throw(["the package ", Package, " is not beside this one."])
    end.

%% A checkout that has changed the program since the tag is no longer that release.
release() ->
    case file:consult("release.config") of
        {ok, [{Tag, Files}]} ->
            case source() =/= none andalso git(["diff", "--raw", "refs/tags/" ++ Tag, "--", ".", ":!clients"]) of
                {ok, ":" ++ _Change} -> none;
                _ -> {Tag, Files}
            end;
        {error, enoent} ->
            none
    end.

%% A checkout of a release can still build the program for a platform that the release lacks.
from_release(Tag, Files, Platform, Priv, Program) ->
    case {lists:keyfind(Platform, 1, Files), source()} of
        {{_, Url, Sha256}, _} -> {Tag, fun() -> download(mirrored(Url, Tag), Sha256, Priv, Program) end};
        {false, none} -> throw(only_for(Files, Platform));
        {false, _} -> from_source(Tag, Platform, Priv, Program)
    end.

mirrored(Url, Tag) ->
    case string:trim(os:getenv("VECHE_MIRROR", ""), trailing, "/") of
        "" -> Url;
        Mirror -> lists:append([Mirror, "/", Tag, "/", filename:basename(Url)])
    end.

download(Url, Sha256, Priv, Program) ->
    Shown = re:replace(Url, "(^|//)[^/]*@", "\\1", [unicode, {return, list}]), % without a password
    say("Downloading the program veche from ~ts", [Shown]),
    Advice = ".\nCompile again, or name a copy of the release's files in VECHE_MIRROR.",
    case (load("build/veche_download.erl")):program(Url, Sha256) of
        {ok, Bytes} -> ok = file:write_file(Program, Bytes);
        {damaged, Why} -> throw([Shown, " is refused: ", Why, Advice]);
        {unreachable, Why} -> throw([Shown, " cannot be reached: ", Why, Advice])
    end,
    copy_licences(Priv).

from_source(Version, Platform, Priv, Program) ->
    Build = fun(Source) -> build(Source, Platform, Version, Program) end,
    case source() of
        whole -> {Version, fun() -> Build(?TOP) end};
        sparse -> {Version, fun() -> with_export(filename:join(Priv, "source"), Build) end};
        none -> throw("this copy of the package is not inside a checkout of Veche.")
    end.

%% In deps/veche, the directory TOP is not Veche's, and may be the top of the user's own repository.
source() ->
    InPlace = lists:suffix("/clients/erlang/veche", filename:absname("")),
    case InPlace andalso {filelib:is_dir(?TOP ++ "/cmd/veche"), git(["cat-file", "-e", "HEAD:cmd/veche"])} of
        {true, _} -> whole;
        {false, {ok, _}} -> sparse;
        _ -> none
    end.

%% The version that make would give the program.
version() ->
    case git(["describe", "--exact-match", "--match", "v[0-9]*", "--dirty"]) of
        {ok, Tag} ->
            Tag;
        {error, _} ->
            case git(["describe", "--always", "--exclude", "*", "--dirty=.changed"]) of
                {ok, Commit} -> "v0.0.0-dev+" ++ Commit;
                {error, _} -> "v0.0.0-dev+source"
            end
    end.

%% Calls Use with a directory that has all files of the commit. The checkout stays sparse.
with_export(Source, Use) ->
    need_go(),
    Archive = Source ++ ".tar",
    succeed("git archive", git(["archive", "--output", Archive, "HEAD"])),
    ok = erl_tar:extract(Archive, [{cwd, Source}]),
    Use(Source),
    clear(Archive),
    clear(Source).

build(Source, Platform, Version, Program) ->
    need_go(),
    say("Building the program veche ~s for ~s. The first time, this takes a few minutes.", [Version, Platform]),
    [System, Processor] = string:split(Platform, "/"),
    Variables = [{"GOOS", System}, {"GOARCH", Processor}, {"CGO_ENABLED", "0"}, {"GOWORK", "off"}],
    Flags = ["-trimpath", "-buildvcs=false", "-ldflags=-s -w -X main.release=" ++ Version, "-o", Program],
    succeed("go build", run("go", ["build" | Flags] ++ ["./cmd/veche"], [{cd, Source}, {env, Variables}])).

need_go() ->
    os:find_executable("go") =/= false orelse
        throw("Go is not on the path.\nInstall Go 1.27 or later (https://go.dev/dl/), or use a release.").

succeed(_Command, {ok, _}) -> ok;
succeed(Command, {error, Output}) -> throw([Command, " has failed:\n", Output]).

%% Without --git-dir, git could find the user's own repository further up. Warnings precede the answer.
git(Args) ->
    case run("git", ["--git-dir=.git" | Args], [{cd, ?TOP}]) of
        {ok, Output} -> {ok, lists:last(string:split(Output, "\n", all))};
        {error, _} = Error -> Error
    end.

run(Name, Args, Options) ->
    case os:find_executable(Name) of
        false ->
            {error, Name ++ " is not on the path"};
        Path ->
            Port = open_port({spawn_executable, Path}, [{args, Args}, exit_status, stderr_to_stdout | Options]),
            collect(Port, [])
    end.

collect(Port, Output) ->
    receive
        {Port, {data, More}} -> collect(Port, Output ++ More);
        {Port, {exit_status, 0}} -> {ok, string:trim(Output)};
        {Port, {exit_status, _}} -> {error, string:trim(Output)}
    end.

say(Format, Args) ->
    io:format(standard_error, Format ++ "~n", Args).
