%% @private
%% @doc Lets the processes of this node that want the same lock go one at a time, in the order of their
%% arrival. The steward holds only one place in each queue.
-module(veche_turns).

-behaviour(gen_server).

-export([start_link/0, take/2]).
-export([init/1, handle_call/3, handle_cast/2, handle_info/2]).

%% The first caller in each list has the turn.
-type state() :: #{Key :: binary() => [gen_server:from(), ...]}.

-spec start_link() -> gen_server:start_ret().
start_link() ->
    gen_server:start_link({local, ?MODULE}, ?MODULE, [], []).

%% @doc Waits for the caller's turn. The caller keeps its turn, or its place, until it exits.
%% With a timeout of 0, it gets the turn only if no other process has or awaits it.
-spec take(binary(), timeout()) -> ok | {error, busy | timeout | {not_started, veche}}.
take(Key, Timeout) ->
    try
        case Timeout of
            0 -> gen_server:call(?MODULE, {attempt, Key}, infinity);
            _ -> gen_server:call(?MODULE, {take, Key}, Timeout)
        end
    catch
        exit:{timeout, _} -> {error, timeout};
        exit:_ -> {error, {not_started, veche}}
    end.

-spec init([]) -> {ok, state()}.
init([]) ->
    {ok, #{}}.

-spec handle_call({take | attempt, binary()}, gen_server:from(), state()) ->
    {reply, ok | {error, busy}, state()} | {noreply, state()}.
handle_call({attempt, Key}, From, Queues) ->
    %% The exit of the previous taker may not have been reported yet.
    case lists:any(fun({Pid, _}) -> is_process_alive(Pid) end, maps:get(Key, Queues, [])) of
        true -> {reply, {error, busy}, Queues};
        false -> handle_call({take, Key}, From, Queues)
    end;
handle_call({take, Key}, {Pid, _} = From, Queues) ->
    _ = monitor(process, Pid, [{tag, {taker, Key}}]),
    case Queues of
        #{Key := Queue} -> {noreply, Queues#{Key := Queue ++ [From]}};
        #{} -> {reply, ok, Queues#{Key => [From]}}
    end.

-spec handle_cast(term(), state()) -> {noreply, state()}.
handle_cast(_Request, Queues) ->
    {noreply, Queues}.

-spec handle_info(term(), state()) -> {noreply, state()}.
handle_info({{taker, Key}, _, process, Pid, _}, Queues) ->
    case maps:get(Key, Queues) of
        [{Pid, _}] ->
            {noreply, maps:remove(Key, Queues)};
        [{Pid, _}, Next | Rest] ->
            gen_server:reply(Next, ok),
            {noreply, Queues#{Key := [Next | Rest]}};
        Queue ->
            {noreply, Queues#{Key := lists:keydelete(Pid, 1, Queue)}}
    end;
handle_info(_Message, Queues) ->
    {noreply, Queues}.
