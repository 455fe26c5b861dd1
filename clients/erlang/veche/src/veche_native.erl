%% @private
%% @doc Finds out whether processes that were killed inside a dirty NIF still run it.
%%
%% Such a process is down for its links and monitors, and `processes/0' does not list it. But it keeps its
%% dirty scheduler. So it shows as a dirty task for which no living process accounts.
%%
%% Tasks and processes cannot be read at one instant. A reading without a task proves that there is no dead
%% one, and so do calls that have lasted across a reading. If short calls never pause, most looks decide.
-module(veche_native).

-export([count/0, await/2]).

%% By how many the looks that account for all tasks must outnumber the others.
-define(LEAD, 10).
%% How many looks after the deadline must leave no lead.
-define(LAST_LOOKS, 3).

%% A living process in native code, and its reductions, which stay the same during a call.
-type call() :: {pid(), non_neg_integer()}.

-record(wait, {
    usual :: non_neg_integer(),
    until :: integer(),
    %% The fewest tasks so far, beyond the usual ones.
    fewest :: integer(),
    %% The processes that have made a call, and the calls in the previous look.
    callers = [] :: ordsets:ordset(pid()),
    calls = [] :: [call()],
    lead = 0 :: non_neg_integer(),
    looks = 1 :: pos_integer(),
    late = 0 :: non_neg_integer()
}).

%% @doc Returns at least the number of such processes. While no dirty scheduler works, it looks at no process.
-spec count() -> non_neg_integer().
count() ->
    {Fewest, Calls} = look([], true, 0, tasks()),
    max(0, min(Fewest, tasks()) - length([Call || {Pid, _} = Call <- Calls, call_of(Pid) =:= [Call]])).

%% @doc Waits until at most `Usual' are left, and returns false if there are still more at `Until'.
-spec await(Usual :: non_neg_integer(), Until :: integer()) -> boolean().
await(Usual, Until) ->
    await(#wait{usual = Usual, until = Until, fewest = tasks() - Usual}).

%% A search of all processes is costly, so it is made ever more rarely, and at the end.
-spec await(#wait{}) -> boolean().
await(#wait{usual = Usual, callers = Callers, looks = Looks} = W) ->
    Tasks = tasks() - Usual,
    Late = veche_term:clock() >= W#wait.until,
    {Fewest, Calls} = look(Callers, Late orelse Looks band (Looks - 1) =:= 0, Usual, min(Tasks, W#wait.fewest)),
    Lasting = [Call || Call <- Calls, lists:member(Call, W#wait.calls)],
    Lead =
        case length(Calls) >= Fewest of
            true -> W#wait.lead + 1;
            false -> max(0, W#wait.lead - 1)
        end,
    Failed = W#wait.late + length([late || Late, Lead =:= 0]),
    if
        Fewest =< 0; length(Lasting) >= Tasks; Lead >= ?LEAD ->
            true;
        Failed >= ?LAST_LOOKS ->
            false;
        true ->
            timer:sleep(1),
            Known = ordsets:union(Callers, lists:usort([Pid || {Pid, _} <- Calls])),
            await(W#wait{fewest = Fewest, callers = Known, calls = Calls, lead = Lead, looks = Looks + 1, late = Failed})
    end.

%% Collects calls until they account for the fewest tasks. It asks the known callers first.
-spec look([pid()], Search :: boolean(), non_neg_integer(), integer()) -> {integer(), [call()]}.
look(Callers, Search, Usual, Tasks) ->
    case collect(Callers, Usual, Tasks, []) of
        {Fewest, Calls} when Search, length(Calls) < Fewest -> collect(processes() -- Callers, Usual, Fewest, Calls);
        Found -> Found
    end.

-spec collect([pid()], non_neg_integer(), integer(), [call()]) -> {integer(), [call()]}.
collect(Pids, _Usual, Fewest, Calls) when Pids =:= []; length(Calls) >= Fewest ->
    {Fewest, Calls};
collect([Pid | Pids], Usual, Fewest, Calls) ->
    Found = call_of(Pid) ++ Calls,
    collect(Pids, Usual, min(Fewest, tasks() - Usual), Found).

%% The last two run queues are those of the dirty schedulers.
-spec tasks() -> non_neg_integer().
tasks() ->
    [Io, Cpu | _] = lists:reverse(erlang:statistics(active_tasks_all)),
    Io + Cpu.

%% A NIF can continue under a name that its module does not list, so any function of that module counts.
-spec call_of(pid()) -> [call()].
call_of(Pid) ->
    case process_info(Pid, [status, current_function, reductions]) of
        [{status, garbage_collecting}, _, {reductions, N}] ->
            [{Pid, N}];
        [{status, Status}, {current_function, {Module, _, _}}, {reductions, N}] when Status =/= waiting ->
            [{Pid, N} || erlang:module_loaded(Module), (catch Module:module_info(nifs)) =/= []];
        _ ->
            []
    end.
