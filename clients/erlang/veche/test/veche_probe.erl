%% @doc The child and the measurements of the tests that test/clients runs on real nodes. It also works with
%% the application of an earlier release.
-module(veche_probe).

-behaviour(gen_server).

-export([lead/1, lead/2, start_link/0, cast_cost/1, look_up/1, call_through/2, hold_up_cast/2, end_terms/3]).
-export([init/1, handle_call/3, handle_cast/2]).

%% @doc Makes this node a candidate, below a supervisor that tolerates no restart.
-spec lead(term()) -> ok.
lead(Name) ->
    lead(Name, #{}).

-spec lead(term(), map()) -> ok.
lead(Name, Options) ->
    Spec = veche:child_spec(Options#{name => Name, child => #{id => probe, start => {?MODULE, start_link, []}}}),
    {ok, Tree} = supervisor:start_link(veche_trees, {0, [Spec]}),
    unlink(Tree),
    ok.

-spec start_link() -> gen_server:start_ret().
start_link() ->
    gen_server:start_link(?MODULE, [], []).

-spec init([]) -> {ok, []}.
init([]) -> {ok, []}.

%% @doc Prints each request, so that the test can count the deliveries.
-spec handle_call(term(), gen_server:from(), []) -> {reply, node(), []}.
handle_call(Request, _From, []) ->
    io:format("served ~w.~n", [Request]),
    {reply, node(), []}.

-spec handle_cast(term(), []) -> {noreply, []}.
handle_cast(_Request, []) -> {noreply, []}.

%% @doc Returns the caller's reductions for a cast, as the least of several rounds.
-spec cast_cost(gen_server:server_ref()) -> pos_integer().
cast_cost(Server) ->
    Round = fun() ->
        {reductions, Before} = process_info(self(), reductions),
        casts(Server, 100),
        (element(2, process_info(self(), reductions)) - Before) div 100
    end,
    lists:min([Round() || _ <- lists:seq(1, 20)]).

casts(_Server, 0) ->
    ok;
casts(Server, N) ->
    gen_server:cast(Server, x),
    casts(Server, N - 1).

%% @doc Looks a name up, and returns the result and the nodes that were asked for it.
-spec look_up(term()) -> {pid() | undefined, [node()]}.
look_up(Name) ->
    Caller = self(),
    Seeker = spawn(fun() ->
        receive
            go -> Caller ! {found, veche:whereis_name(Name)}
        end
    end),
    1 = erlang:trace_pattern({veche_search, ask, 4}, true, [local]),
    1 = erlang:trace(Seeker, true, [call]),
    Seeker ! go,
    Found =
        receive
            {found, Pid} -> Pid
        end,
    Delivered = erlang:trace_delivered(all),
    receive
        {trace_delivered, all, Delivered} -> ok
    end,
    receive
        {trace, Seeker, call, {_, ask, [Nodes | _]}} -> {Found, Nodes}
    after 0 -> {Found, []}
    end.

%% @doc Makes a call in the background, and prints its result.
-spec call_through(term(), term()) -> ok.
call_through(Name, Request) ->
    spawn(fun() -> io:format("called ~w: ~w~n", [Request, veche:call(Name, Request, infinity)]) end),
    ok.

%% @doc Returns a suspended process that has asked for a master, has got the answer, and has yet to send its cast.
%% So it is on a slow link. It numbers its casts, and the caller gets `{sent, N, Result}' for each.
-spec hold_up_cast(term(), Request :: fun((pos_integer()) -> term())) -> pid().
hold_up_cast(Name, Request) ->
    Caller = self(),
    Cast = fun Cast(N) ->
        Caller ! {sent, N, veche:cast(Name, Request(N), 60000)},
        receive
            stop -> ok
        after 0 -> Cast(N + 1)
        end
    end,
    Sender = spawn(fun() -> Cast(1) end),
    veche_trees:until(fun() ->
        erlang:suspend_process(Sender),
        timer:sleep(10),
        case process_info(Sender, [current_function, messages]) of
            [{_, {veche_search, first, 3}}, {_, [{_Alias, Found}]}] when Found =/= undefined -> true;
            _ -> not erlang:resume_process(Sender)
        end
    end),
    Sender ! stop,
    Sender.

%% @doc Returns the node's milliseconds of CPU for ending terms beside idle processes. `Churn' processes spawn
%% another every millisecond meanwhile.
-spec end_terms(together | shutdown | in_turn, {Terms :: integer(), Idle :: integer()}, Churn :: integer()) -> integer().
end_terms(How, {Terms, Idle}, Churn) ->
    Names = [integer_to_binary(N) || N <- lists:seq(1, Terms)],
    Spec = #{id => job, start => {erlang, apply, [fun() -> spawn(timer, sleep, [infinity]), start_link() end, []]}},
    {ok, Tree} = supervisor:start_link(veche_trees, {0, [veche:child_spec(Name, Spec) || Name <- Names]}),
    Tokens = [{Name, later(Name, 0)} || Name <- Names],
    Keepers = [element(2, veche_registry:lookup(Name)) || Name <- Names],
    _ = [spawn(timer, sleep, [infinity]) || _ <- lists:seq(1, Idle)],
    _ = [spawn(fun Loop() -> spawn(timer, sleep, [1]), timer:sleep(1), Loop() end) || _ <- lists:seq(1, Churn)],
    timer:sleep(1000),
    {Before, _} = statistics(runtime),
    case How of
        together ->
            lists:foreach(fun veche:resign/1, Names),
            lists:foreach(fun({Name, Token}) -> later(Name, Token) end, Tokens);
        in_turn ->
            lists:foreach(fun({Name, Token}) -> ok = veche:resign(Name), later(Name, Token) end, Tokens);
        shutdown ->
            ok = gen_server:stop(Tree),
            veche_trees:until(fun() -> not lists:any(fun erlang:is_process_alive/1, Keepers) end)
    end,
    element(1, statistics(runtime)) - Before.

later(Name, Token) ->
    case [veche:token(Term) || {ok, Term} <- [veche:term(Name)], is_pid(veche:whereis_name(Name))] of
        [Later] when Later > Token ->
            Later;
        _ ->
            timer:sleep(5),
            later(Name, Token)
    end.
