%% @private
%% @doc The casts that a shard with `on_demand' has passed on, and that their children have not read yet.
%%
%% A child that stops because it is idle would drop them with its mailbox. The sender cannot wait for that as a caller
%% does, since the child may be waiting for the sender. So the shard sends a system message ahead of each cast, and
%% keeps the cast until that is answered. What an idle child leaves goes to the key's next one, in the same order.
%% If that one reads none of them, they are dropped, or a child that always stops at once would be started for ever.
%%
%% Another message, such as that of the child's own timer, may come between the two. So the system message installs a
%% debug function of the module `sys', which gives the cast back to the shard while it sees that in the mailbox.
%% A server may have taken it from there itself, and would otherwise get it twice.
-module(veche_casts).

-export([new/0, send/3, read/3, exited/4, is_waiting/2, hand_on/3, drop/2, waiting/1, debug/3]).

-export_type([t/0, word/0]).

%% How many unread casts a child may have. Further senders wait, so that the shard's copies stay few.
-define(UNREAD_MAX, 10000).

-record(casts, {
    unread = #{} :: #{pid() => {pos_integer(), queue:queue(term())}},
    %% Those that wait for the next child of their key.
    left = #{} :: #{term() => [term(), ...]},
    %% The children that have been handed such casts, and have read none yet.
    heirs = #{} :: #{pid() => []},
    %% How many casts have reached a mailbox, as a number and as the children can read it.
    passed = 0 :: non_neg_integer(),
    shared :: atomics:atomics_ref()
}).

%% The state of the debug function.
-record(watch, {
    shard :: pid(),
    request :: term(),
    %% The cast has reached the mailbox once the shard's count has this number.
    number :: pos_integer(),
    shared :: atomics:atomics_ref(),
    given_back = false :: boolean()
}).

-opaque t() :: #casts{}.
-type word() :: {unread, Request :: term()} | ok.

-spec new() -> t().
new() -> #casts{shared = atomics:new(1, [])}.

%% @doc Sends a cast unless the child has too many. The caller later gets `{{read, Child}, Word}', for {@link read/3}.
-spec send(Child :: pid(), Request :: term(), t()) -> {ok | overloaded, t()}.
send(Child, _Request, #casts{unread = Unread} = C) when element(1, map_get(Child, Unread)) >= ?UNREAD_MAX ->
    {overloaded, C};
send(Child, Request, C) ->
    {ok, pass(Child, Request, C)}.

-spec pass(pid(), term(), t()) -> t().
pass(Child, Request, #casts{unread = Unread, passed = Passed, shared = Shared} = C) ->
    Watch = #watch{shard = self(), request = Request, number = Passed + 1, shared = Shared},
    Child ! {system, {self(), {read, Child}}, {debug, {install, {?MODULE, fun ?MODULE:debug/3, Watch}}}},
    gen_server:cast(Child, Request),
    atomics:put(Shared, 1, Passed + 1),
    {Count, Queue} = maps:get(Child, Unread, {0, queue:new()}),
    C#casts{unread = Unread#{Child => {Count + 1, queue:in(Request, Queue)}}, passed = Passed + 1}.

%% @doc Runs in the child, before that handles a message.
-spec debug(#watch{}, sys:system_event(), term()) -> #watch{} | done.
debug(#watch{shard = Shard, request = Request, given_back = GivenBack} = W, Event, _Name) when
    element(1, Event) =:= in
->
    Message = element(2, Event),
    case Message =:= {'$gen_cast', Request} orelse Message =:= {cast, Request} orelse not is_unread(W) of
        true ->
            _ = GivenBack andalso erlang:send(Shard, {{read, self()}, ok}),
            done;
        false ->
            _ = GivenBack orelse erlang:send(Shard, {{read, self()}, {unread, Request}}),
            W#watch{given_back = true}
    end;
debug(W, _Event, _Name) ->
    W.

%% An equal, later cast does not count, and is behind a system message of its own.
-spec is_unread(#watch{}) -> boolean().
is_unread(#watch{shard = Shard, request = Request} = W) ->
    await_passed(W),
    %% Until a receive has fetched the latest messages, process_info/2 may miss them.
    Mark = self() ! make_ref(),
    receive
        Mark -> ok
    end,
    {messages, All} = process_info(self(), messages),
    Next = lists:takewhile(fun({system, {From, _}, _}) -> From =/= Shard; (_) -> true end, All),
    lists:member({'$gen_cast', Request}, Next).

%% The shard waits for nothing between its two messages.
-spec await_passed(#watch{}) -> ok.
await_passed(#watch{shard = Shard, number = Number, shared = Shared} = W) ->
    case atomics:get(Shared, 1) < Number andalso is_process_alive(Shard) of
        true ->
            timer:sleep(1),
            await_passed(W);
        false ->
            ok
    end.

-spec read(Child :: pid(), word(), t()) -> t().
read(Child, {unread, Request}, #casts{unread = Unread} = C) ->
    {Count, Queue} = maps:get(Child, Unread, {0, queue:new()}),
    C#casts{unread = Unread#{Child => {Count + 1, queue:in_r(Request, Queue)}}};
read(Child, _Read, #casts{unread = Unread, heirs = Heirs} = Casts) ->
    C = Casts#casts{heirs = maps:remove(Child, Heirs)},
    case Unread of
        #{Child := {Count, Queue}} when Count > 1 -> C#casts{unread = Unread#{Child := {Count - 1, queue:drop(Queue)}}};
        #{} -> C#casts{unread = maps:remove(Child, Unread)}
    end.

%% @doc After another exit than the idle one, the casts are lost, as those of any server are.
-spec exited(Key :: term(), Child :: pid(), Reason :: term(), t()) -> {ok | dropped, t()}.
exited(_Key, Child, _Reason, #casts{unread = Unread, heirs = Heirs} = C) when is_map_key(Child, Heirs) ->
    {dropped, C#casts{unread = maps:remove(Child, Unread), heirs = maps:remove(Child, Heirs)}};
exited(Key, Child, Reason, #casts{left = Left} = C) ->
    case maps:take(Child, C#casts.unread) of
        {{_, Queue}, Unread} when Reason =:= {shutdown, idle} ->
            {ok, C#casts{unread = Unread, left = Left#{Key => maps:get(Key, Left, []) ++ queue:to_list(Queue)}}};
        {_, Unread} ->
            {ok, C#casts{unread = Unread}};
        error ->
            {ok, C}
    end.

-spec is_waiting(Key :: term(), t()) -> boolean().
is_waiting(Key, C) -> is_map_key(Key, C#casts.left).

%% @doc Sends what waits for a key to its new child, if there is one.
-spec hand_on(Key :: term(), pid() | undefined, t()) -> t().
hand_on(Key, Child, #casts{left = Left, heirs = Heirs} = C) when is_pid(Child), is_map_key(Key, Left) ->
    Handed = drop(Key, C#casts{heirs = Heirs#{Child => []}}),
    lists:foldl(fun(Request, Acc) -> pass(Child, Request, Acc) end, Handed, map_get(Key, Left));
hand_on(_Key, _Child, C) ->
    C.

-spec drop(Key :: term(), t()) -> t().
drop(Key, C) -> C#casts{left = maps:remove(Key, C#casts.left)}.

%% @doc Returns the keys for whose next children casts wait.
-spec waiting(t()) -> [term()].
waiting(C) -> maps:keys(C#casts.left).
