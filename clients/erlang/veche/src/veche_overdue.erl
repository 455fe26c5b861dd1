%% @private
%% @doc Halts the node if a job outlasts its term, and the steward has the flag --kill-overdue.
%%
%% The steward may be dead or stopped, or lack the permission to kill the node. And process 1 ignores its
%% SIGKILL. This is no `gen_server', because `sys:suspend/1' must not disarm it.
-module(veche_overdue).

-export([wanted/1, start_link/1, arm/2, disarm/1, is_on/0, enforce/1, loop/1]).

%% The exit code of veche elect for a lost term.
-define(EXIT_LOST, 75).
%% The longest time between two looks at the clock, since timers stand still in a suspend.
-define(LOOK_MS, 100).
%% The time that the line which explains a halt gets to reach standard error.
-define(WRITE_MS, 10).

-spec wanted(veche_config:command()) -> boolean().
wanted({_Program, Args, _Variables}) ->
    Values = [Value || <<"--kill-overdue", Value/binary>> <- Args],
    lists:member(lists:last([absent | Values]), [<<>>, <<"=true">>]).

-spec start_link(veche_config:command()) -> {ok, pid()} | ignore.
start_link(Command) ->
    case wanted(Command) of
        true ->
            Pid = proc_lib:spawn_opt(?MODULE, loop, [#{}], [link, {priority, high}]),
            true = register(?MODULE, Pid),
            {ok, Pid};
        false ->
            ignore
    end.

%% @doc Sets the time by which a term's job must have ended.
-spec arm(veche_term:t(), integer()) -> ok.
arm(Term, Limit) -> tell({arm, Term, Limit - ?WRITE_MS}).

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
    _ = catch spawn_opt(Write, [{priority, high}]),
    receive
    after ?WRITE_MS -> erlang:halt(?EXIT_LOST, [{flush, false}])
    end.

-spec tell(tuple()) -> ok.
tell(Message) ->
    _ = [Pid ! Message || Pid <- [whereis(?MODULE)], is_pid(Pid)],
    ok.

-spec loop(#{veche_term:t() => integer()}) -> no_return().
loop(Limits) ->
    Now = veche_term:clock(),
    Left = lists:min([Now + ?LOOK_MS | maps:values(Limits)]) - Now,
    receive
        {arm, Term, Limit} -> ?MODULE:loop(Limits#{Term => max(Limit, maps:get(Term, Limits, Limit))});
        {disarm, Term} -> ?MODULE:loop(maps:remove(Term, Limits))
    after max(0, Left) ->
        _ = [halt_node(Term) || {Term, At} <- maps:to_list(Limits), At =< Now],
        ?MODULE:loop(Limits)
    end.
