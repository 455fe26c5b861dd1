%% @private
%% @doc Passes events to `logger' and to `telemetry'. Each has a process of its own, since their handlers
%% run in the caller, and may be slow.
-module(veche_events).

-behaviour(gen_server).

-export([start_link/1, emit/2, show/0, text/1]).
-export([init/1, handle_call/3, handle_cast/2, handle_info/2]).

%% While this many events wait, further ones are dropped.
-define(QUEUE_MAX, 10000).
%% How long the handlers of telemetry may take for one event.
-define(HANDLERS_MS, 5000).
%% Terms are usually lost together, so only one loss in this time is a warning.
-define(LOSSES_MS, 10000).

-type sink() :: veche_logger | veche_telemetry.
-type event() ::
    elected | term_ended | killed | native_call | crash_pause
    | steward_lost | steward_failing | no_cluster_set | line_refused.
%% The time of the latest warning of a lost term.
-type state() :: {sink(), Warned :: integer() | undefined}.

-spec start_link(sink()) -> gen_server:start_ret().
start_link(Sink) ->
    gen_server:start_link({local, Sink}, ?MODULE, Sink, []).

%% @doc Reports an event, without waiting.
-spec emit(event(), map()) -> ok.
emit(Event, Facts) ->
    Report = Facts#{event => Event},
    gen_server:cast(veche_telemetry, Report),
    case whereis(veche_logger) of
        undefined ->
            %% A keeper can outlive the application.
            _ = spawn(fun() -> log(level(Report), Report) end),
            ok;
        Logger ->
            gen_server:cast(Logger, Report)
    end.

%% @doc Lets the domain `[veche]' through the handlers that take events without a domain. OTP's default
%% handler drops every domain but its own.
-spec show() -> ok.
show() ->
    Filter = {fun logger_filters:domain/2, {log, sub, [veche]}},
    _ = [
        logger:add_handler_filter(Id, veche, Filter)
     || #{id := Id, filter_default := stop, filters := Filters} <- logger:get_handler_config(),
        {no_domain, {_, {log, _, _}}} <- Filters
    ],
    ok.

%% @doc Returns the readable form of a report. It is formatted here, since Elixir takes the line length 0
%% literally, and would break the line at each comma.
-spec text(logger:report()) -> {io:format(), [term()]}.
text(Report) ->
    {Format, Args} = format(Report),
    {"~ts", [io_lib:format(Format, Args)]}.

format(#{event := elected, name := Name, token := Token}) ->
    {"veche: this node is the master of ~0tp, with the token ~b", [Name, Token]};
format(#{event := term_ended, name := Name, token := Token, reason := Reason, duration := Ms}) ->
    {"veche: the term ~b of ~0tp has ended after ~b ms: ~ts", [Token, Name, Ms, Reason]};
format(#{event := killed, name := Name, id := Id}) ->
    {"veche: killing ~0tp, which has not ended in time for the election ~0tp", [Id, Name]};
format(#{event := native_call, name := Name, token := Token}) ->
    {
        "veche: a killed process of the term ~b of ~0tp still runs a dirty NIF; if that outlasts the term, "
        "it runs beside the next master, unless --kill-overdue ends this node",
        [Token, Name]
    };
format(#{event := crash_pause, name := Name, reason := Reason, pause := Ms}) ->
    {"veche: the child of ~0tp has exited, so this node leaves the queue for ~b ms: ~0tP", [Name, Ms, Reason, 40]};
format(#{event := steward_lost, reason := Why}) ->
    {"veche: restarting the steward: ~ts", [Why]};
format(#{event := steward_failing, reason := Why, failures := N}) ->
    {"veche: the steward keeps failing, so this node takes no part in elections (~b failures): ~ts", [N, Why]};
format(#{event := line_refused, words := Words}) ->
    {"veche: the steward has refused a line: ~0tp", [Words]};
format(#{event := no_cluster_set}) ->
    {
        "veche: none of the settings peers, endpoints, join and local is given, so this node uses whatever "
        "server it finds on its machine. For development and tests, set local to true.",
        []
    }.

-spec init(sink()) -> {ok, state()}.
init(Sink) ->
    %% The events that are queued when the application stops are still passed on.
    process_flag(trap_exit, true),
    {ok, {Sink, undefined}}.

-spec handle_call(term(), gen_server:from(), state()) -> {reply, {error, not_supported}, state()}.
handle_call(_Request, _From, S) ->
    {reply, {error, not_supported}, S}.

-spec handle_cast(map(), state()) -> {noreply, state()}.
handle_cast(Report, S) ->
    case process_info(self(), message_queue_len) of
        {_, Length} when Length < ?QUEUE_MAX -> {noreply, pass(Report, S)};
        _ -> {noreply, S}
    end.

-spec handle_info(term(), state()) -> {noreply, state()}.
handle_info(_Message, S) ->
    {noreply, S}.

pass(Report, {veche_telemetry, _} = S) ->
    _ = erlang:function_exported(telemetry, execute, 3) andalso execute(telemetry, Report),
    S;
pass(#{event := Event} = Report, {veche_logger, Warned} = S) ->
    Now = veche_term:clock(),
    case {Event, level(Report)} of
        {term_ended, warning} when is_integer(Warned), Now - Warned < ?LOSSES_MS ->
            log(info, Report),
            S;
        {term_ended, warning} ->
            log(warning, Report),
            {veche_logger, Now};
        {_, Level} ->
            log(Level, Report),
            S
    end.

level(#{event := elected}) ->
    info;
level(#{event := term_ended, reason := Reason}) ->
    %% The supervisor reports an exit, and the event steward_lost a lost steward.
    case lists:member(Reason, [resigned, yielded, shutdown, exited, steward_lost]) of
        true -> info;
        false -> warning
    end;
level(#{event := Event}) when Event =:= crash_pause; Event =:= steward_failing ->
    error;
level(#{}) ->
    warning.

%% With mfa, logger:set_application_level/2 applies.
log(Level, Report) ->
    logger:log(Level, Report, #{domain => [veche], report_cb => fun ?MODULE:text/1, mfa => {?MODULE, emit, 2}}).

%% The module is an argument, since xref and Dialyzer do not know it.
execute(Telemetry, #{event := Event} = Report) ->
    Numbers = [duration, pause, failures],
    Args = [[veche, Event], maps:with([count | Numbers], Report#{count => 1}), maps:without([event | Numbers], Report)],
    {Pid, Monitor} = spawn_monitor(Telemetry, execute, Args),
    receive
        {'DOWN', Monitor, process, _, _} -> true
    after ?HANDLERS_MS -> exit(Pid, kill)
    end.
