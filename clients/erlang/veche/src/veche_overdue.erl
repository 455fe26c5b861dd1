%% @private
%% @doc Halts the node if a job outlasts its term, and the steward has the flag --kill-overdue.
%%
%% The steward may be dead or stopped, or lack the permission to kill the node. And process 1 ignores its
%% SIGKILL. This is no `gen_server', because `sys:suspend/1' must not disarm it.
-module(veche_overdue).

-export([wanted/1, start_link/1, arm/1, disarm/1, is_on/0, enforce/1, loop/2]).

%% The exit code of veche elect for a lost term.
-define(EXIT_LOST, 75).
%% The longest time between two looks at the clock, since timers stand still in a suspend.
-define(LOOK_MS, 100).
%% The time that the line which explains a halt gets to reach standard error.
-define(WRITE_MS, 10).
%% The longest time between two searches for the earliest limit.
-define(SEARCH_MS, 60000).

-spec wanted(veche_config:command()) -> boolean().
wanted({_Program, Args, _Variables}) ->
    Values = [Value || <<"--kill-overdue", Value/binary>> <- Args],
    lists:member(lists:last([absent | Values]), [<<>>, <<"=true">>]).

-spec start_link(veche_config:command()) -> {ok, pid()} | ignore.
start_link(Command) ->
    case wanted(Command) of
        true ->
            Pid = proc_lib:spawn_opt(?MODULE, loop, [#{}, veche_term:clock()], [link, {priority, high}]),
            true = register(?MODULE, Pid),
            veche_steward:restate(),
            {ok, Pid};
        false ->
            ignore
    end.

%% @doc Has the node halted at the limit of a term, which each promise moves, unless it is disarmed by then.
-spec arm(veche_term:t()) -> ok.
arm(Term) -> tell({arm, Term}).

-spec disarm(veche_term:t()) -> ok.
disarm(Term) -> tell({disarm, Term}).

-spec is_on() -> boolean().
is_on() -> whereis(?MODULE) =/= undefined.

%% @doc Halts the node now, if the steward has the flag.
-spec enforce(veche_term:t()) -> ok.
enforce(Term) ->
    _ = is_on() andalso halt_node(Term),
    ok.

%% A flush would wait for a blocked output.
-spec halt_node(veche_term:t()) -> no_return().
halt_node(Term) ->
    Format =
        "veche: ending this node, since its job has outlasted the term ~b of the election \"~s\"; "
        "raise the ttl, or take --kill-overdue out of args~n",
    Write = fun() -> io:format(standard_error, Format, [veche_term:token(Term), veche_term:name(Term)]) end,
    try spawn_opt(Write, [{priority, high}]) of
        _ -> ok
    catch
        error:system_limit -> ok
    end,
    receive
    after ?WRITE_MS -> erlang:halt(?EXIT_LOST, [{flush, false}])
    end.

-spec tell(tuple()) -> ok.
tell(Message) ->
    _ = [Pid ! Message || Pid <- [whereis(?MODULE)], is_pid(Pid)],
    ok.

%% No limit is earlier than `Due', so the terms are searched only then.
-spec loop(#{veche_term:t() => []}, Due :: integer()) -> no_return().
loop(Terms, Due) ->
    Now = veche_term:clock(),
    receive
        {arm, Term} -> ?MODULE:loop(Terms#{Term => []}, min(Due, limit(Term)));
        {disarm, Term} -> ?MODULE:loop(maps:remove(Term, Terms), Due)
    after max(0, min(Due - Now, ?LOOK_MS)) ->
        ?MODULE:loop(Terms, look(Terms, Due, Now))
    end.

%% Halts the node if a limit has passed, and otherwise returns when to search again.
-spec look(#{veche_term:t() => []}, Due :: integer(), Now :: integer()) -> integer().
look(_Terms, Due, Now) when Now < Due ->
    Due;
look(Terms, _Due, Now) ->
    Limits = [{limit(Term), Term} || Term <- maps:keys(Terms)],
    _ = [halt_node(Term) || {At, Term} <- Limits, At =< Now],
    lists:min([Now + ?SEARCH_MS | [At || {At, _} <- Limits]]).

-spec limit(veche_term:t()) -> integer().
limit(Term) -> veche_term:limit(Term) - ?WRITE_MS.
