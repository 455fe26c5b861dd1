%% @private
%% @doc Waits for a process of a job that is ended inside a dirty NIF, since that does not stop the call.
%%
%% Such a process is down for its links and monitors, and `processes/0' does not list it. Only the number of
%% dirty tasks still includes it. So its keeper learns that number before the signal, and waits until it falls.
%% Another process's call can make it fall too. That error is preferred, since the opposite one could halt a healthy node.
-module(veche_native).

-export([note/2, outlast/4]).

%% How long the release waits for a call before that is reported.
-define(REPORT_MS, 20).
%% What a shutdown value of infinity allows a call, since the number may never fall on a node whose load grows.
-define(PATIENCE_MS, 30000).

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

%% @doc Waits in a keeper for the calls that were noted. While the steward holds the term, they have until
%% `Limit', which the child's shutdown value has set. Then they have until the term's deadline, and the grace.
-spec outlast(non_neg_integer(), veche_term:t(), Limit :: integer() | infinity | lost, veche:name()) -> ok.
outlast(Noted, Term, Limit, Name) ->
    Tasks = most_tasks(Noted),
    Now = veche_term:clock(),
    case Tasks =:= 0 orelse await(Tasks, Now + ?REPORT_MS) of
        true ->
            ok;
        false ->
            Facts = #{name => Name, token => veche_term:token(Term)},
            veche_events:emit(native_call, Facts),
            Ended =
                case Limit of
                    lost -> {overdue, Now};
                    infinity -> await_in_term(Tasks, Term, Now + ?PATIENCE_MS);
                    _ -> await_in_term(Tasks, Term, Limit)
                end,
            enforce(Ended, Tasks, Term, Facts)
    end.

-spec await_in_term(pos_integer(), veche_term:t(), integer()) -> ok | {overdue, Since :: integer()}.
await_in_term(Tasks, Term, Limit) ->
    Promised = veche_term:promised(Term),
    Now = veche_term:clock(),
    {Until, Again} =
        case Now < min(Limit, Promised) of
            true -> {min(Limit, Promised), true};
            false -> {Promised, false}
        end,
    case await(Tasks, Until) of
        true -> ok;
        false when Again -> await_in_term(Tasks, Term, Limit);
        false -> {overdue, Promised}
    end.

%% The halt waits for no output, so it is announced a grace ahead.
-spec enforce(ok | {overdue, integer()}, pos_integer(), veche_term:t(), map()) -> ok.
enforce(ok, _Tasks, _Term, _Facts) ->
    ok;
enforce({overdue, Since}, Tasks, Term, Facts) ->
    _ = veche_overdue:is_on() andalso veche_events:emit(overdue, Facts),
    _ = await(Tasks, Since + veche_term:grace(Term)) orelse veche_overdue:enforce(Term),
    ok.

-spec most_tasks(non_neg_integer()) -> non_neg_integer().
most_tasks(Most) ->
    receive
        {native, Tasks} -> most_tasks(max(Most, Tasks))
    after 0 -> Most
    end.

%% Waits until there are fewer dirty tasks, and returns false if that has not happened at `Until'.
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
            try erlang:module_loaded(Module) andalso Module:module_info(nifs) of
                [_ | _] -> Reductions;
                _ -> none
            catch
                error:_ -> none
            end;
        _ ->
            none
    end.
