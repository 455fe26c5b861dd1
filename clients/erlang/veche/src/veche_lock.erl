%% @private
%% @doc Runs a function as the job of one term.
%%
%% An agent is the keeper's candidate, so that the caller's mailbox gets nothing but the result.
-module(veche_lock).

-export([run/4, start_job/3]).

-type outcome() :: {ok, term()} | {raise, error | exit | throw, term(), erlang:stacktrace()} | {error, term()}.

-spec run(veche:name(), binary(), fun((veche:mandate()) -> Result), timeout()) -> {ok, Result} | {error, term()}.
run(Name, Key, Fun, Timeout) ->
    Caller = self(),
    Alias = alias([reply]),
    {_, Monitor} = spawn_monitor(fun() -> Alias ! {Alias, agent(Caller, {Name, Key, Fun}, Timeout)} end),
    receive
        {Alias, Outcome} ->
            demonitor(Monitor, [flush]),
            case Outcome of
                {raise, Class, Reason, Stack} -> erlang:raise(Class, Reason, Stack);
                _ -> Outcome
            end;
        {'DOWN', Monitor, process, _, Reason} ->
            exit(Reason)
    end.

-spec agent(pid(), {veche:name(), binary(), fun()}, timeout()) -> outcome().
agent(Caller, {_, Key, _} = Lock, Timeout) ->
    _ = monitor(process, Caller, [{tag, caller}]),
    _ = Timeout =:= infinity orelse erlang:send_after(Timeout, self(), late),
    case veche_turns:take(Key, Timeout) of
        ok ->
            receive
                {caller, _, process, _, _} -> {error, timeout}
            after 0 -> campaign(Lock)
            end;
        {error, _} = Error ->
            Error
    end.

campaign({Name, Key, Fun}) ->
    Spec = veche_candidate:complete(#{
        id => lock, start => {?MODULE, start_job, [self(), Key, Fun]}, restart => temporary, shutdown => brutal_kill
    }),
    case veche_keeper:start(#{name => Name, entry => [Key], spec => Spec, options => #{}, once => true}) of
        {ok, {Keeper, _Monitor}} -> watch(Keeper, {error, lost});
        {error, _} = Error -> Error
    end.

watch(Keeper, Outcome) ->
    receive
        {outcome, Returned} ->
            watch(Keeper, Returned);
        late ->
            veche_keeper:give_up(Keeper),
            watch(Keeper, Outcome);
        {caller, _, process, _, _} ->
            veche_keeper:leave(Keeper, ignore),
            watch(Keeper, Outcome);
        {'DOWN', _, process, Keeper, Reason} ->
            ended(veche_keeper:outcome(Keeper, Reason), Outcome);
        _Other ->
            watch(Keeper, Outcome)
    end.

ended(gave_up, _Outcome) -> {error, timeout};
ended({refused, Text}, _Outcome) -> {error, {refused, Text}};
ended({already_started, Pid}, _Outcome) -> {error, {already_started, Pid}};
%% A signal has ended the function's process, as it would have ended the caller.
ended({exit, Reason}, {error, lost}) when Reason =/= normal -> {raise, exit, Reason, []};
ended(_Ended, Outcome) -> Outcome.

-spec start_job(pid(), binary(), fun((veche:mandate()) -> term())) -> {ok, pid()} | ignore.
start_job(Agent, Key, Fun) ->
    case veche_registry:lookup(Key) of
        {Term, _Keeper, _Holder} -> {ok, spawn_link(fun() -> job(Agent, Term, Fun) end)};
        undefined -> ignore
    end.

job(Agent, Term, Fun) ->
    Outcome =
        try
            {ok, Fun(Term)}
        catch
            Class:Reason:Stack -> {raise, Class, Reason, Stack}
        end,
    _ = veche_term:valid(Term) andalso erlang:send(Agent, {outcome, Outcome}),
    ok.
