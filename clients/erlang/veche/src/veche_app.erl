%% @private
%% @doc The application and its supervisor.
-module(veche_app).

-behaviour(application).
-behaviour(supervisor).

-export([start/2, prep_stop/1, stop/1, init/1]).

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
    {ok, Supervisor} = supervisor:start_link({local, veche_sup}, ?MODULE, Command),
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

%% A steward must not outlive veche_service, which alone knows the groups that it has joined.
-spec init(veche_config:command()) -> {ok, {supervisor:sup_flags(), [supervisor:child_spec()]}}.
init(Command) ->
    veche_registry:create(),
    Children = [
        #{id => veche_programs, start => {veche_programs, start_link, []}},
        #{id => veche_service, start => {veche_service, start_link, []}},
        #{id => veche_health, start => {veche_health, start_link, []}},
        #{id => veche_steward, start => {veche_steward, start_link, [Command]}, shutdown => 10000}
    ],
    {ok, {#{strategy => rest_for_one, intensity => 5, period => 10}, Children}}.
