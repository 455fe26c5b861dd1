%% @private
%% @doc The process that a child takes for its supervisor. It starts the child and shuts it down, so that
%% the keeper waits for neither.
-module(veche_parent).

-export([start/1, shut_down/2, run/2]).

%% @doc Starts a monitored parent for the calling keeper. The keeper gets `{started, Parent, Child}', and at
%% last `{ended, Parent, Outcome}'.
-spec start({module(), atom(), [term()]}) -> {pid(), reference()}.
start(Start) ->
    {_, _} = proc_lib:spawn_opt(?MODULE, run, [self(), Start], [monitor]).

%% @doc Sends the calling keeper's child the signal `shutdown' after `Ms'.
-spec shut_down(pid(), Ms :: non_neg_integer()) -> ok.
shut_down(Parent, Ms) ->
    Parent ! {self(), shutdown, Ms},
    ok.

-spec run(pid(), {module(), atom(), [term()]}) -> term().
run(Keeper, {Module, Function, Args}) ->
    group_leader(Keeper, self()),
    process_flag(trap_exit, true),
    veche_programs:await_trace(),
    Outcome =
        try apply(Module, Function, Args) of
            {ok, Child} when is_pid(Child) -> supervise(Keeper, Child);
            {ok, Child, _Info} when is_pid(Child) -> supervise(Keeper, Child);
            ignore -> ignore;
            {error, Reason} -> {exit, {failed_to_start_child, Reason}};
            Other -> {exit, {failed_to_start_child, {bad_return, Other}}}
        catch
            Class:Reason:Stack -> {exit, {failed_to_start_child, {Class, Reason, Stack}}}
        end,
    Keeper ! {ended, self(), Outcome}.

supervise(Keeper, Child) ->
    %% The start function should have linked already; without a link no exit would be noticed.
    %% A second link to a child that is exiting would report noproc before the child's own reason.
    {links, Links} = process_info(self(), links),
    _ = lists:member(Child, Links) orelse link(Child),
    Keeper ! {started, self(), Child},
    await(Keeper, Child).

await(Keeper, Child) ->
    receive
        {'EXIT', Child, Reason} ->
            {exit, Reason};
        {Keeper, shutdown, Ms} ->
            _ = Ms =:= 0 orelse timer:sleep(Ms),
            _ = ends_at_once(Child) andalso veche_native:note(Child, Keeper),
            exit(Child, shutdown),
            await(Keeper, Child);
        _ ->
            await(Keeper, Child)
    end.

ends_at_once(Child) ->
    node(Child) =:= node() andalso process_info(Child, trap_exit) =:= {trap_exit, false}.
