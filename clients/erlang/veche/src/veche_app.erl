%% @private
%% @doc The application and its supervisors.
-module(veche_app).

-behaviour(application).
-behaviour(supervisor).

-export([start/2, prep_stop/1, stop/1, init/1, mode/0]).

-spec start(application:start_type(), term()) -> {ok, pid()} | {error, term()}.
start(_Type, _Args) ->
    case veche_config:command(application:get_all_env(veche), node()) of
        {ok, Command} -> start(Command);
        {error, _} = Error -> Error
    end.

start(Command) ->
    %% Loading code on demand would delay the first takeover.
    {ok, Modules} = application:get_key(veche, modules),
    ok = code:ensure_modules_loaded(Modules),
    veche_events:show(),
    {ok, Supervisor} = supervisor:start_link({local, veche_sup}, ?MODULE, {top, Command}),
    _ = mode() =:= unset andalso veche_events:emit(no_cluster_set, #{}),
    case veche_steward:open() of
        ok ->
            {ok, Supervisor};
        {error, _} = Error ->
            unlink(Supervisor),
            ok = gen_server:stop(Supervisor),
            Error
    end.

-spec prep_stop(State) -> State.
prep_stop(State) ->
    veche_health:close(),
    veche_steward:drain(),
    State.

-spec stop(term()) -> ok.
stop(_State) ->
    ok.

%% @doc Returns the mode of the running application.
-spec mode() -> veche:mode() | undefined.
mode() ->
    try
        ets:lookup_element(?MODULE, mode, 2)
    catch
        error:badarg -> undefined
    end.

-spec init({top | core, veche_config:command()}) -> {ok, {supervisor:sup_flags(), [supervisor:child_spec()]}}.
init({top, Command}) ->
    ets:insert(ets:new(?MODULE, [named_table]), {mode, veche_config:mode(Command)}),
    veche_registry:create(),
    veche_directory:create(),
    Children = [
        #{id => veche_logger, start => {veche_events, start_link, [veche_logger]}, shutdown => 1000},
        #{id => veche_telemetry, start => {veche_events, start_link, [veche_telemetry]}, shutdown => 1000},
        #{id => veche_census, start => {veche_census, start_link, []}, modules => []},
        #{id => veche_overdue, start => {veche_overdue, start_link, [Command]}, modules => []},
        #{id => veche_directory, start => {veche_directory, start_link, []}},
        #{id => veche_turns, start => {veche_turns, start_link, []}},
        %% If this supervisor gives up, the application ends.
        #{
            id => veche_core,
            start => {supervisor, start_link, [{local, veche_core}, ?MODULE, {core, Command}]},
            type => supervisor,
            modules => [?MODULE],
            restart => temporary,
            significant => true
        },
        #{id => veche_singletons, start => {veche_singletons, start_link, []}, type => supervisor}
    ],
    {ok, {#{strategy => one_for_one, intensity => 5, period => 10, auto_shutdown => any_significant}, Children}};
%% A steward must not outlive veche_service, which alone knows the groups that it has joined.
init({core, Command}) ->
    Children = [
        #{id => veche_programs, start => {veche_programs, start_link, []}},
        #{id => veche_service, start => {veche_service, start_link, []}},
        #{id => veche_health, start => {veche_health, start_link, []}},
        #{id => veche_steward, start => {veche_steward, start_link, [Command]}, shutdown => 35000}
    ],
    {ok, {#{strategy => rest_for_one, intensity => 5, period => 10}, Children}}.
