%% @private
%% @doc A set of singletons, as one child of the user's supervisor.
%%
%% It follows the shelves of its keys, merges them into what it knows, and is a candidate for each key that is present.
%% If a stored shelf lacks something that it knows, the cluster has lost values, and it stores that again.
%% It waits for the cluster only through tasks.
-module(veche_set).

-behaviour(gen_server).

-export([child_spec/1, start_link/1, change/4, keys/1, confirm/2, reset/1, attempt/1]).
-export([init/1, handle_call/3, handle_cast/2, handle_info/2, terminate/2]).

-define(PREFIX, "veche_set ").
%% The pause before a task is repeated, and that after a refusal or a crash, which is logged.
-define(RETRY_MS, 100).
-define(FAILED_MS, 5000).
%% How long the changes of the set are collected for one line of the log.
-define(SUMMARY_MS, 5000).

-type plan() :: #{
    set := atom(),
    child := fun((term()) -> veche:child()),
    first := fun(() -> [term()]) | none,
    value := [binary()],
    options := veche_options:t()
}.
-type item() ::
    {change, gen_server:from(), veche_set_store:change()}
    | {lacks, veche_shelf:index()}
    | {confirm, gen_server:from(), Key :: term()}
    | look.
%% There is at most one task of each kind at a time.
-type kind() :: write | fill | {read, veche_shelf:index()}.

-record(state, {
    plan :: plan(),
    members :: veche_set_members:t(),
    known = #{} :: veche_shelf:shelves(),
    %% The monitor of veche_service, which also labels the values that it sends.
    following :: reference() | undefined,
    %% Each task has its process or the timer of its pause, and what it works on.
    tasks = #{} :: #{kind() => {pid() | reference(), [item()]}},
    %% What the next task of each kind is to work on.
    due = #{} :: #{kind() => [item()]},
    summary = none :: none | {due | told, {Keys :: non_neg_integer(), Masters :: non_neg_integer()} | none}
}).

-spec child_spec(plan()) -> supervisor:child_spec().
child_spec(#{set := Set} = Plan) ->
    %% Each keeper enforces its child's own value.
    #{id => {veche_set, Set}, start => {?MODULE, start_link, [Plan]}, shutdown => infinity, type => supervisor}.

-spec start_link(plan()) -> gen_server:start_ret().
start_link(#{set := Set, options := Given} = Plan) ->
    Pause = veche_options:crash_pause(),
    Options = maps:update_with(
        crash_pause,
        fun(Ms) when is_integer(Ms) -> Ms; (_Off) -> Pause end,
        Pause,
        veche_options:complete(Given, #{spread => true})
    ),
    case {veche_app:mode(), Plan} of
        {undefined, _} -> {error, {not_started, veche}};
        {ephemeral, #{first := none}} -> {error, {needs_option, keys, <<"a cluster with a witness loses its values">>}};
        _ -> gen_server:start_link({local, name(Set)}, ?MODULE, Plan#{options := Options}, [])
    end.

-spec name(atom()) -> atom().
name(Set) -> list_to_atom(?PREFIX ++ atom_to_list(Set)).

-spec change(atom(), [term()], veche_shelf:state(), timeout()) ->
    ok | {error, not_started | timeout | {refused, binary()}}.
change(Set, Keys, State, Timeout) ->
    _ = [veche_name:checked({Set, Key}) || Key <- Keys],
    Deadline =
        case Timeout of
            infinity -> infinity;
            _ -> veche_term:clock() + Timeout
        end,
    call(name(Set), {change, {Keys, State, Deadline}}, Timeout).

-spec keys(atom()) -> {ok, [term()]} | {error, not_started | timeout}.
keys(Set) -> call(name(Set), keys, 5000).

-spec call(atom(), term(), timeout()) -> term().
call(Process, Request, Timeout) ->
    try
        gen_server:call(Process, Request, Timeout)
    catch
        exit:{timeout, _} -> {error, timeout};
        exit:_ -> {error, not_started}
    end.

%% @doc Returns once a read has shown the key since the call. Otherwise the set ends the caller's term.
%%
%% A master that stops for a removed key hands its term to a node that may not have heard of the removal yet.
-spec confirm(pid(), Key :: term()) -> ok.
confirm(Process, Key) -> gen_server:call(Process, {confirm, Key}, infinity).

%% @doc Calls a function while all sets of this node have no keys, and read none.
-spec reset(fun(() -> Result)) -> Result.
reset(Fun) ->
    Sets = [Name || Name <- registered(), lists:prefix(?PREFIX, atom_to_list(Name))],
    _ = [call(Name, forget, infinity) || Name <- Sets],
    try
        Fun()
    after
        [catch erlang:send(Name, follow) || Name <- Sets]
    end.

-spec init(plan()) -> {ok, #state{}}.
init(Plan) ->
    process_flag(trap_exit, true),
    self() ! follow,
    {ok, #state{plan = Plan, members = veche_set_members:new(maps:remove(first, Plan))}}.

-spec handle_call(term(), gen_server:from(), #state{}) -> {reply, term(), #state{}} | {noreply, #state{}}.
handle_call({change, Change}, From, S) ->
    {noreply, add(write, {change, From, Change}, S)};
handle_call({confirm, Key}, From, S) ->
    {noreply, add({read, veche_shelf:number(Key)}, {confirm, From, Key}, S)};
handle_call(keys, _From, S) ->
    {reply, {ok, lists:sort(present(S))}, S};
handle_call(forget, _From, #state{plan = #{set := Set}} = S) ->
    _ = [catch veche_service:unlisten(follow, veche_set_store:key(Set, N)) || N <- veche_shelf:numbers()],
    _ = is_reference(S#state.following) andalso demonitor(S#state.following, [flush]),
    {reply, ok, #state{plan = S#state.plan, members = stop(S)}};
%% Release upgrades and observer walk the tree with these calls of the module supervisor.
handle_call(which_children, _From, S) ->
    {reply, veche_set_members:children(S#state.members), S};
handle_call(count_children, _From, S) ->
    {reply, veche_candidate:counts(veche_set_members:children(S#state.members)), S};
handle_call(_Request, _From, S) ->
    {reply, {error, not_supported}, S}.

-spec handle_cast(term(), #state{}) -> {noreply, #state{}}.
handle_cast(_Request, S) ->
    {noreply, S}.

-spec handle_info(term(), #state{}) -> {noreply, #state{}}.
handle_info(follow, #state{following = undefined, plan = #{set := Set}} = S) ->
    Monitor = monitor(process, veche_service),
    Follow = fun(N) -> veche_service:listen(follow, [veche_set_store:key(Set, N)], {{Monitor, N}, false}) end,
    _ = catch lists:foreach(Follow, veche_shelf:numbers()),
    {noreply, S#state{following = Monitor}};
handle_info({'DOWN', Monitor, process, _, _}, #state{following = Monitor} = S) ->
    _ = erlang:send_after(?RETRY_MS, self(), follow),
    {noreply, S#state{following = undefined}};
handle_info({veche, {Monitor, Number}, {value, Value}}, #state{following = Monitor} = S) ->
    case veche_shelf:decode(Value) of
        {ok, Shelf} -> {noreply, seen(Number, Shelf, S)};
        %% That read reports the fault.
        error -> {noreply, add({read, Number}, look, S)}
    end;
handle_info({veche, {Monitor, _}, {error, Reason}}, #state{following = Monitor} = S) ->
    {noreply, failed(Reason, S)};
handle_info({child, Keeper, Child}, S) ->
    {noreply, members(veche_set_members:child(Keeper, Child, S#state.members), S)};
handle_info({'DOWN', _, process, Keeper, Reason}, S) ->
    {noreply, members(veche_set_members:down(Keeper, Reason, S#state.members), S)};
handle_info({retry, Key}, S) ->
    {noreply, members(veche_set_members:retry(Key, S#state.members), S)};
handle_info({'EXIT', Task, Reason}, S) ->
    {noreply, lists:foldl(fun({Kind, Work}, Acc) -> ended(Kind, Work, Reason, Acc) end, S, tasks(Task, S))};
handle_info({timeout, Timer, Kind}, #state{tasks = Tasks} = S) when element(1, map_get(Kind, Tasks)) =:= Timer ->
    {noreply, run(Kind, S#state{tasks = maps:remove(Kind, Tasks)})};
handle_info(summary, #state{summary = {due, Told}, plan = #{set := Set}} = S) ->
    {Keys, Masters} = Now = {length(present(S)), veche_set_members:masters(S#state.members)},
    _ = Now =:= Told orelse veche_events:emit(set_changed, #{name => Set, keys => Keys, masters => Masters}),
    {noreply, S#state{summary = {told, Now}}};
handle_info(_Message, S) ->
    {noreply, S}.

-spec terminate(term(), #state{}) -> veche_set_members:t().
terminate(_Reason, S) ->
    stop(S).

-spec stop(#state{}) -> veche_set_members:t().
stop(#state{tasks = Tasks, due = Due} = S) ->
    _ = [unlink(Pid) andalso exit(Pid, kill) || {Pid, _} <- maps:values(Tasks), is_pid(Pid)],
    {_, Begun} = maps:get(write, Tasks, {none, []}),
    reply(Begun ++ maps:get(write, Due, []), {error, not_started}),
    veche_set_members:stop(S#state.members).

%% What the set knows

-spec present(#state{}) -> [term()].
present(S) -> [Key || {N, Shelf} <- maps:to_list(S#state.known), N > 0, {Key, {_, present}} <- maps:to_list(Shelf)].

-spec is_present(term(), #state{}) -> boolean().
is_present(Key, S) -> element(2, maps:get(Key, shelf(veche_shelf:number(Key), S), {0, removed})) =:= present.

-spec shelf(veche_shelf:index(), #state{}) -> veche_shelf:t().
shelf(Number, S) -> maps:get(Number, S#state.known, #{}).

%% A followed value may lag behind a write or a read. The repair then finds nothing to do.
-spec seen(veche_shelf:index(), veche_shelf:t(), #state{}) -> #state{}.
seen(Number, Stored, #state{plan = #{first := First}} = Before) ->
    S = learn(Number, Stored, Before),
    Known = shelf(Number, S),
    if
        Known =/= Stored -> add(write, {lacks, Number}, S);
        Number =:= 0, map_size(Known) =:= 0, First =/= none -> add(fill, look, S);
        true -> S
    end.

-spec learn(veche_shelf:index(), veche_shelf:t(), #state{}) -> #state{}.
learn(Number, Stored, S) ->
    News = veche_shelf:news(Stored, shelf(Number, S)),
    Learned = S#state{known = (S#state.known)#{Number => maps:merge(shelf(Number, S), News)}},
    case Number > 0 andalso map_size(News) > 0 of
        true -> members(maps:fold(fun veche_set_members:update/3, S#state.members, News), Learned);
        false -> Learned
    end.

-spec members(veche_set_members:t(), #state{}) -> #state{}.
members(Members, #state{summary = {due, _}} = S) ->
    S#state{members = Members};
members(Members, #state{summary = Summary} = S) ->
    _ = erlang:send_after(?SUMMARY_MS, self(), summary),
    S#state{members = Members, summary = {due, hd([Told || {told, Told} <- [Summary]] ++ [none])}}.

%% Tasks

-spec add(kind(), item(), #state{}) -> #state{}.
add(Kind, Item, #state{due = Due} = S) ->
    run(Kind, S#state{due = Due#{Kind => [Item | maps:get(Kind, Due, [])]}}).

-spec run(kind(), #state{}) -> #state{}.
run(Kind, #state{tasks = Tasks, due = Due} = S) when is_map_key(Kind, Due), not is_map_key(Kind, Tasks) ->
    Work = lists:reverse(map_get(Kind, Due)),
    Task = task(Kind, Work, S),
    Pid = spawn_link(?MODULE, attempt, [Task]),
    S#state{tasks = Tasks#{Kind => {Pid, Work}}, due = maps:remove(Kind, Due)};
run(_Kind, S) ->
    S.

-spec task(kind(), [item()], #state{}) -> fun(() -> veche_set_store:result()).
task(write, Work, #state{plan = #{set := Set}} = S) ->
    Changes = [Change || {change, _From, Change} <- Work],
    Numbers = [N || {lacks, N} <- Work] ++ [veche_shelf:number(Key) || {Keys, _, _} <- Changes, Key <- Keys],
    Known = maps:from_list([{N, shelf(N, S)} || N <- Numbers]),
    fun() -> veche_set_store:write(Set, Known, Changes) end;
task(fill, _Work, #state{plan = #{set := Set, first := First}}) ->
    fun() -> veche_set_store:fill(Set, First) end;
task({read, Number}, _Work, #state{plan = #{set := Set}}) ->
    fun() -> veche_set_store:read(Set, Number) end.

%% @doc Is the process of a task.
-spec attempt(fun(() -> veche_set_store:result())) -> no_return().
attempt(Task) ->
    try Task() of
        Result -> exit({done, Result})
    catch
        Class:Reason:Stack -> exit({done, {error, {crashed, {Class, Reason, Stack}}}})
    end.

-spec tasks(pid(), #state{}) -> [{kind(), [item()]}].
tasks(Pid, S) -> [{Kind, Work} || {Kind, {Task, Work}} <- maps:to_list(S#state.tasks), Task =:= Pid].

-spec ended(kind(), [item()], term(), #state{}) -> #state{}.
ended(Kind, Work, {done, {ok, Shelves}}, Before) ->
    S = maps:fold(fun learn/3, Before#state{tasks = maps:remove(Kind, Before#state.tasks)}, Shelves),
    _ = [gen_server:reply(From, ok) || {confirm, From, Key} <- Work, is_present(Key, S)],
    reply(Work, ok),
    run(Kind, S);
ended(write, Work, {done, {error, {refused, _} = Reason}}, S) ->
    reply(Work, {error, Reason}),
    repeat(write, [Item || {lacks, _} = Item <- Work], ?FAILED_MS, failed(Reason, S));
ended(Kind, Work, {done, {error, {Failure, _} = Reason}}, S) when Failure =:= refused; Failure =:= crashed ->
    repeat(Kind, Work, ?FAILED_MS, failed(Reason, S));
ended(Kind, Work, _Unanswered, S) ->
    repeat(Kind, Work, ?RETRY_MS, S).

%% Only what somebody still waits for is repeated, so an outage lets nothing pile up.
-spec repeat(kind(), [item()], pos_integer(), #state{}) -> #state{}.
repeat(Kind, Work, Ms, #state{tasks = Tasks, due = Due} = S) ->
    Paused = S#state{tasks = Tasks#{Kind => {erlang:start_timer(Ms, self(), Kind), []}}},
    case lists:uniq(lists:filter(fun is_awaited/1, maps:get(Kind, Due, []) ++ lists:reverse(Work))) of
        [] -> Paused#state{due = maps:remove(Kind, Due)};
        Again -> Paused#state{due = Due#{Kind => Again}}
    end.

-spec is_awaited(item()) -> boolean().
is_awaited({change, _From, {_, _, Deadline}}) -> veche_term:clock() < Deadline;
is_awaited({confirm, {Caller, _}, _Key}) -> is_process_alive(Caller);
is_awaited(_Item) -> true.

-spec reply([item()], term()) -> ok.
reply(Work, Answer) -> lists:foreach(fun(From) -> gen_server:reply(From, Answer) end, [F || {change, F, _} <- Work]).

-spec failed(term(), #state{}) -> #state{}.
failed(Reason, #state{plan = #{set := Set}} = S) ->
    veche_events:emit(set_failed, #{name => Set, reason => Reason}),
    S.
