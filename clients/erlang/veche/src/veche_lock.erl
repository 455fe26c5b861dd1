%% @private
%% @doc Runs a function as the job of one term.
%%
%% An agent is the keeper's candidate, so that the caller's mailbox gets nothing but the result. If the
%% function runs in the caller, the job's process only stands for it, and `veche_seat' ends it.
-module(veche_lock).

-export([run/4, run_here/4, start_job/3, agent/3]).

%% The least time that an attempt waits for a cluster or steward that does not answer.
-define(ATTEMPT_MS, 5000).

-type outcome() :: {ok, term()} | {raise, error | exit | throw, term(), erlang:stacktrace()} | {error, term()}.

-record(lock, {
    name :: veche:name(),
    key :: binary(),
    job :: fun((veche:mandate()) -> term()),
    timeout :: timeout(),
    seat = none :: veche_seat:t() | none
}).

%% @doc Runs the function in a process of its own. Released callers know only `timeout' for a lock that is taken.
-spec run(veche:name(), binary(), fun((veche:mandate()) -> Result), timeout()) -> {ok, Result} | {error, term()}.
run(Name, Key, Fun, Timeout) ->
    %% As in a Task of Elixir, so that a sandbox or a mock finds the test that owns it.
    Callers = [self() | lists:append([Earlier || Earlier <- [get('$callers')], is_list(Earlier)])],
    Job = fun(Term) ->
        put('$callers', Callers),
        Fun(Term)
    end,
    case unless_held(fun apart/1, #lock{name = Name, key = Key, job = Job, timeout = Timeout}) of
        {error, Why} when Why =:= busy; Why =:= deadlock -> {error, timeout};
        Result -> Result
    end.

%% @doc Like {@link run/4}, in the calling process.
-spec run_here(veche:name(), binary(), fun((veche:mandate()) -> Result), timeout()) -> {ok, Result} | {error, term()}.
run_here(Name, Key, Fun, Timeout) ->
    unless_held(fun here/1, #lock{name = Name, key = Key, job = Fun, timeout = Timeout}).

%% A process has a mark in its dictionary while it runs a lock's function. A copy in another process does not count.
-spec unless_held(fun((#lock{}) -> Result), #lock{}) -> Result | {error, deadlock}.
unless_held(Run, #lock{key = Key, job = Fun} = Lock) ->
    Marked = fun(Term) ->
        put({?MODULE, Key}, self()),
        try
            Fun(Term)
        catch
            error:Reason:Stack ->
                ending(Key, veche_ending:raised(Reason)),
                erlang:raise(error, Reason, Stack);
            exit:Reason:Stack ->
                ending(Key, veche_ending:abandoned(Reason)),
                erlang:raise(exit, Reason, Stack)
        after
            erase({?MODULE, Key})
        end
    end,
    case get({?MODULE, Key}) =:= self() of
        true -> {error, deadlock};
        false -> Run(Lock#lock{job = Marked})
    end.

%% The keeper sees no failure of a lock's holder. That has its turn, so the node's term is its own.
-spec ending(binary(), veche_ending:t()) -> ok.
ending(Key, Ending) ->
    case veche_registry:lookup(Key) of
        {Term, _Keeper, _Holder} -> veche_steward:ending(Term, Ending);
        undefined -> ok
    end.

-spec apart(#lock{}) -> {ok, term()} | {error, term()}.
apart(Lock) ->
    Ref = make_ref(),
    _ = start_agent(Ref, Lock),
    receive
        {Ref, _, process, _, Reason} -> result(Ref, Reason)
    end.

-spec here(#lock{}) -> {ok, term()} | {error, term()}.
here(#lock{job = Fun} = Lock) ->
    Ref = make_ref(),
    Alias = alias([reply]),
    Seat = veche_seat:new(),
    StandIn = fun(Term) ->
        Alias ! {Ref, self(), Term},
        receive
            Ref -> ok
        end
    end,
    {Agent, Monitor} = start_agent(Ref, Lock#lock{job = StandIn, seat = Seat}),
    receive
        {Ref, Job, Term} ->
            %% The function may read the mailbox.
            demonitor(Monitor, [flush]),
            try
                seated(Seat, Term, Fun)
            after
                Job ! Ref,
                veche_sweep:await([Agent])
            end;
        {Ref, _, process, _, Reason} ->
            unalias(Alias),
            receive
                {Ref, _, _} -> {error, lost}
            after 0 -> result(Ref, Reason)
            end
    end.

%% After a pause of the node, the function may return before the keeper has seen the loss.
-spec seated(veche_seat:t(), veche_term:t(), fun((veche:mandate()) -> Result)) -> {ok, Result} | {error, lost}.
seated(Seat, Term, Fun) ->
    case veche_term:valid(Term) andalso veche_seat:take(Seat) of
        true ->
            try
                {ok, Fun(Term)}
            after
                _ = (veche_term:valid(Term) andalso veche_seat:leave(Seat)) orelse veche_seat:evict(Seat)
            end;
        false ->
            {error, lost}
    end.

-spec start_agent(reference(), #lock{}) -> {pid(), reference()}.
start_agent(Ref, Lock) ->
    %% If the keeper is killed, the agent must end the job in time.
    {_, _} = spawn_opt(?MODULE, agent, [self(), Ref, Lock], [{monitor, [{tag, Ref}]}, {priority, high}]).

-spec result(reference(), term()) -> {ok, term()} | {error, term()}.
result(Ref, {Ref, {raise, Class, Reason, Stack}}) -> erlang:raise(Class, Reason, Stack);
result(Ref, {Ref, Outcome}) -> Outcome;
result(_Ref, Reason) -> exit(Reason).

%% @doc Exits with the outcome, so that its turn is over when the caller goes on.
-spec agent(pid(), reference(), #lock{}) -> no_return().
agent(Caller, Ref, Lock) ->
    _ = monitor(process, Caller, [{tag, caller}]),
    exit({Ref, queue(Lock)}).

-spec queue(#lock{}) -> outcome().
queue(#lock{key = Key, timeout = Timeout} = Lock) ->
    _ = Timeout =:= infinity orelse erlang:send_after(patience(Timeout), self(), late),
    case veche_turns:take(Key, Timeout) of
        ok ->
            receive
                {caller, _, process, _, _} -> {error, timeout}
            after 0 -> campaign(Lock)
            end;
        {error, _} = Error ->
            Error
    end.

-spec patience(non_neg_integer()) -> pos_integer().
patience(0) -> max(?ATTEMPT_MS, veche_steward:ttl());
patience(Ms) -> Ms.

campaign(#lock{name = Name, key = Key, job = Fun, timeout = Timeout, seat = Seat}) ->
    Spec = veche_candidate:complete(#{
        id => lock, start => {?MODULE, start_job, [self(), Key, Fun]}, restart => temporary, shutdown => brutal_kill
    }),
    Plan = #{name => Name, entry => [Key], spec => Spec, options => #{}, once => false},
    case veche_keeper:start(Plan#{lock => #{attempt => Timeout =:= 0, seat => Seat}}) of
        {ok, {Keeper, _Monitor}} ->
            {Reason, Outcome} = watch(Key, Keeper, {error, lost}),
            veche_seat:evict(Seat),
            ended(veche_keeper:outcome(Keeper, Reason), Outcome);
        {error, _} = Error ->
            Error
    end.

watch(Key, Keeper, Outcome) ->
    receive
        {outcome, Returned} ->
            watch(Key, Keeper, Returned);
        late ->
            veche_keeper:give_up(Keeper, timeout),
            watch(Key, Keeper, Outcome);
        {caller, _, process, _, Reason} ->
            ending(Key, veche_ending:abandoned(Reason)),
            veche_keeper:leave(Keeper, ignore),
            watch(Key, Keeper, Outcome);
        {'DOWN', _, process, Keeper, Reason} ->
            {Reason, Outcome};
        _Other ->
            watch(Key, Keeper, Outcome)
    end.

ended({gave_up, Why}, _Outcome) -> {error, Why};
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
