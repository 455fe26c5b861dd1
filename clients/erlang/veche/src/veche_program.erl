%% @private
%% @doc Finds the program veche.
-module(veche_program).

-export([program/1, platform/0]).

-define(ADVICE,
    "veche is neither in this application nor on the path. Install the program, or give its path in the "
    "setting program or in VECHE_PROGRAM; or remove _build, and compile for this platform without "
    "VECHE_PLATFORM. See Veche's docs/start/install.md"
).

%% @doc Returns the first of: the setting, VECHE_PROGRAM, the application's own program, veche on the
%% path. Throws `{program_not_found, Text}', with the name that was given or else with advice.
-spec program(#{atom() => term()}) -> file:filename().
program(#{program := Program}) ->
    named("the setting program", unicode:characters_to_list(Program));
program(#{}) ->
    case os:getenv("VECHE_PROGRAM", "") of
        "" -> find(own() ++ ["veche"], fun() -> ?ADVICE end);
        Program -> named("VECHE_PROGRAM", Program)
    end.

%% @doc Returns this machine's platform as Go names it, such as "linux/amd64".
-spec platform() -> string().
platform() ->
    {_Family, System} = os:type(),
    [Processor | _] = string:split(erlang:system_info(system_architecture), "-"),
    Names = #{"x86_64" => "amd64", "aarch64" => "arm64"},
    atom_to_list(System) ++ "/" ++ maps:get(Processor, Names, Processor).

%% The path has the platform, so that a program for another one does not hide that on the path.
own() ->
    case code:priv_dir(veche) of
        {error, bad_name} -> [];
        Priv -> [filename:join([Priv, platform(), "veche"])]
    end.

named(Source, Program) ->
    find([Program], fun() ->
        logger:error("veche: ~s names ~ts, which is not an executable file; correct or remove it", [Source, Program]),
        Program
    end).

find([], Explain) ->
    throw({program_not_found, Explain()});
find([Program | Others], Explain) ->
    Path =
        case lists:member($/, Program) of
            true -> filename:absname(Program);
            false -> Program
        end,
    case os:find_executable(Path) of
        false -> find(Others, Explain);
        Found -> filename:absname(Found)
    end.
