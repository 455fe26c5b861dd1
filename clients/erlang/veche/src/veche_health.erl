%% @private
%% @doc Tells whether the steward is ready, and reports one that keeps failing. It is a process of its
%% own, so that the steward's owner keeps no callers.
-module(veche_health).

-behaviour(gen_server).

-export([start_link/0, ready/1, connected/1, disconnected/0, lost/2, answered/1, close/0]).
-export([init/1, handle_call/3, handle_cast/2, handle_info/2]).

%% This many stewards in a row, none of which has lived for FAILING_LIFE_MS, are logged as an error.
-define(FAILING_MIN, 3).
-define(FAILING_LIFE_MS, 300000).
%% When that error is repeated.
-define(FAILING_REPEAT_MS, 30000).

-define(CLOSED, <<"the application veche does not run">>).
-define(LATE, <<"the steward has not answered in time">>).

-record(state, {
    %% A steward that has said hello, or why there is none.
    steward = {down, <<"the steward has not started">>} :: port() | {down, binary()} | closed,
    probes = #{} :: #{binary() => {gen_server:from(), Timer :: reference()}},
    in_a_row = 0 :: non_neg_integer(),
    %% When the latest error was logged.
    logged :: integer() | undefined
}).

-spec start_link() -> gen_server:start_ret().
start_link() ->
    gen_server:start_link({local, ?MODULE}, ?MODULE, [], []).

-spec ready(non_neg_integer()) -> ok | {error, binary()}.
ready(Ms) ->
    try
        gen_server:call(?MODULE, {ready, Ms}, Ms)
    catch
        exit:{timeout, _} -> {error, ?LATE};
        exit:_ -> {error, ?CLOSED}
    end.

-spec connected(port()) -> ok.
connected(Port) -> gen_server:cast(?MODULE, {steward, Port}).

%% @doc Reports that the owner of the stewards has started, perhaps after a crash.
-spec disconnected() -> ok.
disconnected() -> gen_server:cast(?MODULE, {steward, (#state{})#state.steward}).

%% @doc Reports the end of a steward that has lived for `Ms'.
-spec lost(term(), integer()) -> ok.
lost(Reason, Ms) -> gen_server:cast(?MODULE, {lost, Reason, Ms}).

%% @doc Passes on the words of a line that answers `ready'.
-spec answered([binary()]) -> ok.
answered(Words) -> gen_server:cast(?MODULE, {answered, Words}).

%% @doc Reports that the application has begun to stop.
-spec close() -> ok.
close() -> gen_server:cast(?MODULE, {steward, closed}).

-spec init([]) -> {ok, #state{}}.
init([]) ->
    {ok, #state{}}.

-spec handle_call({ready, non_neg_integer()}, gen_server:from(), #state{}) ->
    {reply, {error, binary()}, #state{}} | {noreply, #state{}}.
handle_call({ready, Ms}, From, #state{steward = Port, probes = Probes} = S) when is_port(Port) ->
    N = integer_to_binary(erlang:unique_integer([positive, monotonic])),
    veche_port:write(Port, [ready, N]),
    {noreply, S#state{probes = Probes#{N => {From, erlang:send_after(Ms, self(), {late, N})}}}};
handle_call({ready, _Ms}, _From, S) ->
    {reply, unready(S#state.steward), S}.

-spec handle_cast(term(), #state{}) -> {noreply, #state{}}.
handle_cast({steward, Steward}, S) ->
    {noreply, change(Steward, S)};
handle_cast({lost, Reason, Ms}, S) ->
    Why = why(Reason, S),
    {noreply, report(Why, Ms, change({down, Why}, S))};
handle_cast({answered, Words}, S) ->
    {noreply, words(Words, S)}.

-spec handle_info(term(), #state{}) -> {noreply, #state{}}.
handle_info({late, N}, S) -> {noreply, reply(N, {error, ?LATE}, S)};
handle_info(_Message, S) -> {noreply, S}.

change(_Steward, #state{steward = closed} = S) ->
    S;
change(Port, S) when is_port(Port) ->
    S#state{steward = Port};
change(None, #state{probes = Probes} = S) ->
    lists:foldl(fun(N, Acc) -> reply(N, unready(None), Acc) end, S#state{steward = None}, maps:keys(Probes)).

unready({down, Why}) -> {error, Why};
unready(closed) -> {error, ?CLOSED}.

why({fatal, Text}, _S) -> Text;
%% The steward had exited before hello was written, so its own text was not read.
why(epipe, #state{steward = {down, Earlier}, in_a_row = N}) when N > 0 -> Earlier;
why(no_answer, _S) -> <<"the steward does not answer">>;
why(Reason, _S) -> <<_/binary>> = unicode:characters_to_binary(io_lib:format("the steward has ended: ~0tp", [Reason])).

words([<<"ready">>, N | _], S) ->
    reply(N, ok, S);
words([<<"unready">>, N, Why | _], S) ->
    reply(N, {error, Why}, S);
words([<<"error">>, Text, <<"ready">>, N | _], S) ->
    reply(N, {error, Text}, S);
words(_Incomplete, S) ->
    S.

reply(N, Answer, S) ->
    case maps:take(N, S#state.probes) of
        {{From, Timer}, Probes} ->
            _ = erlang:cancel_timer(Timer),
            gen_server:reply(From, Answer),
            S#state{probes = Probes};
        error ->
            S
    end.

%% Warns of a single end. Logs a row of them as an error, which is repeated at a modest rate.
report(Why, Ms, S) when Ms > ?FAILING_LIFE_MS ->
    report(Why, 0, S#state{in_a_row = 0, logged = undefined});
report(Why, _Ms, #state{in_a_row = N} = S) when N + 1 < ?FAILING_MIN ->
    veche_events:emit(steward_lost, #{reason => Why}),
    S#state{in_a_row = N + 1};
report(Why, _Ms, #state{in_a_row = N, logged = Logged} = S) ->
    Now = veche_term:clock(),
    case Logged =:= undefined orelse Now - Logged >= ?FAILING_REPEAT_MS of
        true ->
            veche_events:emit(steward_failing, #{reason => Why, failures => N + 1}),
            S#state{in_a_row = N + 1, logged = Now};
        false ->
            S#state{in_a_row = N + 1}
    end.
