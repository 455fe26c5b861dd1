%% @private
%% @doc Finds out whether processes that were killed inside a dirty NIF still run it.
%%
%% Such a process is down for its links and monitors, and `processes/0' does not list it. But it keeps its
%% dirty scheduler. So it shows as a dirty task for which no living process accounts.
%%
%% Tasks and processes cannot be read at one instant. A reading without a task proves that there is no dead
%% one, and so do calls that have lasted across a reading. If short calls never pause, most looks decide.
-module(veche_native).

-export([begin_count/0, count/0, await/2]).

%% By how many the looks that account for all tasks must outnumber the others.
-define(LEAD, 10).
%% How many looks after the deadline must leave no lead.
-define(LAST_LOOKS, 3).

%% A living process in native code, and its reductions, which stay the same during a call.
-type call() :: {pid(), non_neg_integer()}.

-record(look, {
    usual :: non_neg_integer(),
    %% The tasks beyond the usual ones when the look began, less the calls that have lasted since the previous look.
    rest = 0 :: integer(),
    %% The least that this has ever been. There are no more dead ones than that.
    fewest :: integer(),
    before = [] :: [call()],
    calls = [] :: [call()],
    %% How many of the calls are new.
    new = 0 :: non_neg_integer()
}).

-record(wait, {
    until :: integer(),
    %% The processes that have made a call.
    callers = [] :: ordsets:ordset(pid()),
    lead = 0 :: non_neg_integer(),
    looks = 1 :: pos_integer(),
    late = 0 :: non_neg_integer()
}).

%% @doc Returns 0 if no dirty scheduler works. Otherwise the caller gets `{native, Ref, Count}' later.
-spec begin_count() -> 0 | reference().
begin_count() ->
    case tasks() of
        0 ->
            0;
        _ ->
            {Caller, Ref} = {self(), make_ref()},
            _ = spawn_opt(fun() -> Caller ! {native, Ref, count()} end, [link, {priority, high}]),
            Ref
    end.

%% @doc Returns the number of such processes.
-spec count() -> non_neg_integer().
count() -> count(0).

-spec count(non_neg_integer()) -> non_neg_integer().
count(Least) ->
    case await(Least, veche_term:clock()) of
        true -> Least;
        false -> count(Least + 1)
    end.

%% @doc Waits until at most `Usual' are left, and returns false if there are still more at `Until'.
-spec await(Usual :: non_neg_integer(), Until :: integer()) -> boolean().
await(Usual, Until) ->
    watch(#look{usual = Usual, fewest = tasks() - Usual}, #wait{until = Until}).

%% A search of all processes is costly, so it is made ever more rarely, and at the end.
-spec watch(#look{}, #wait{}) -> boolean().
watch(Previous, #wait{callers = Callers, looks = Looks} = W) ->
    Late = veche_term:clock() >= W#wait.until,
    L = look(Callers, Late orelse Looks band (Looks - 1) =:= 0, Previous),
    Lead =
        case accounts(L) of
            true -> W#wait.lead + 1;
            false -> max(0, W#wait.lead - 1)
        end,
    Failed = W#wait.late + length([late || Late, Lead =:= 0]),
    if
        L#look.fewest =< 0; Lead >= ?LEAD ->
            true;
        Failed >= ?LAST_LOOKS ->
            false;
        true ->
            timer:sleep(1),
            Known = ordsets:union(Callers, lists:usort([Pid || {Pid, _} <- L#look.calls])),
            watch(L, W#wait{callers = Known, lead = Lead, looks = Looks + 1, late = Failed})
    end.

%% Collects calls until they account for the tasks. It asks the known callers first.
-spec look([pid()], Search :: boolean(), Previous :: #look{}) -> #look{}.
look(Callers, Search, #look{usual = Usual, fewest = Fewest, calls = Before}) ->
    Rest = tasks() - Usual,
    L = lists:foldl(fun ask/2, #look{usual = Usual, rest = Rest, fewest = min(Fewest, Rest), before = Before}, Callers),
    case Search andalso not accounts(L) of
        true -> search(processes() -- Callers, L);
        false -> L
    end.

-spec search([pid()], #look{}) -> #look{}.
search([Pid | Pids], L) ->
    case accounts(L) of
        true -> L;
        false -> search(Pids, ask(Pid, L))
    end;
search([], L) ->
    L.

-spec ask(pid(), #look{}) -> #look{}.
ask(Pid, #look{rest = Rest, calls = Calls} = L) ->
    Found = call_of(Pid),
    Lasting = length([Call || Call <- Found, lists:member(Call, L#look.before)]),
    Fewest = lists:min([L#look.fewest, Rest - Lasting, tasks() - L#look.usual]),
    L#look{rest = Rest - Lasting, fewest = Fewest, calls = Found ++ Calls, new = L#look.new + length(Found) - Lasting}.

-spec accounts(#look{}) -> boolean().
accounts(#look{new = New, fewest = Fewest}) -> New >= Fewest.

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
