%% @private
%% @doc Waits for a process of a job that is ended inside a dirty NIF, since that does not stop the call.
%%
%% Such a process is down for its links and monitors, and `processes/0' does not list it. Only the number of
%% dirty tasks still includes it. So its keeper learns that number before the signal, and waits until it falls.
%% Another process's call can make it fall too. That error is preferred, since the opposite one could halt a healthy node.
-module(veche_native).

-export([note/2, await/2]).

%% @doc Sends `{native, Tasks}' to a keeper if a process is in a dirty NIF that lasts. Call it before the exit signal.
-spec note(pid(), Keeper :: pid()) -> ok.
note(Pid, Keeper) ->
    case call_of(Pid) of
        none ->
            ok;
        Call ->
            %% The lesser reading is more likely to have no short call of another process.
            Tasks = lists:min([tasks() || _ <- [1, 2], timer:sleep(1) =:= ok]),
            _ = Tasks > 0 andalso call_of(Pid) =:= Call andalso erlang:send(Keeper, {native, Tasks}),
            ok
    end.

%% @doc Waits until there are fewer dirty tasks, and returns false if that has not happened at `Until'.
-spec await(Tasks :: pos_integer(), Until :: integer()) -> boolean().
await(Tasks, Until) ->
    case tasks() < Tasks of
        true -> true;
        false -> veche_term:clock() < Until andalso timer:sleep(1) =:= ok andalso await(Tasks, Until)
    end.

%% The last two run queues are those of the dirty schedulers.
-spec tasks() -> non_neg_integer().
tasks() ->
    [Io, Cpu | _] = lists:reverse(erlang:statistics(active_tasks_all)),
    Io + Cpu.

%% Returns the reductions, which stay the same during a call. A NIF can continue under a name that its
%% module does not list, so any function of that module counts.
-spec call_of(pid()) -> non_neg_integer() | none.
call_of(Pid) ->
    case node(Pid) =:= node() andalso process_info(Pid, [status, current_function, reductions]) of
        [{status, running}, {current_function, {Module, _, _}}, {reductions, Reductions}] ->
            case erlang:module_loaded(Module) andalso catch Module:module_info(nifs) of
                [_ | _] -> Reductions;
                _ -> none
            end;
        _ ->
            none
    end.
