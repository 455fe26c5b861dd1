%% @private
%% @doc Kills the processes that have a certain group leader. Links would not do: a process can trap
%% exits or be spawned without a link, but it inherits its group leader.
-module(veche_sweep).

-export([kill/1, kill/2, await/1, cost/0]).

%% A process that exits during a pass may have been a member, and have spawned another. On a busy
%% node some always do, so only this many passes are added for that reason alone.
-define(DOUBTS, 3).

%% @doc Returns when all processes with the group leader are down, and their programs are killed.
-spec kill(pid()) -> ok.
kill(Leader) ->
    kill(Leader, veche_term:clock()).

%% @doc Like {@link kill/1}. Until `Latest', it may wait to share its passes with other jobs.
-spec kill(pid(), Latest :: integer()) -> ok.
kill(Leader, Latest) ->
    passes(Leader, Latest, ?DOUBTS),
    veche_programs:kill(Leader).

%% @doc Returns when the processes are down.
-spec await([pid()]) -> ok.
await(Pids) ->
    Tag = make_ref(),
    lists:foreach(fun(Pid) -> monitor(process, Pid, [{tag, Tag}]) end, Pids),
    await(Tag, length(Pids)).

%% @doc Returns a generous estimate of the milliseconds that a pass takes.
-spec cost() -> non_neg_integer().
cost() ->
    erlang:system_info(process_count) div 1000.

passes(Leader, Latest, Doubts) ->
    case veche_census:kill(Leader, Latest) of
        {[], true} when Doubts > 0 ->
            passes(Leader, veche_term:clock(), Doubts - 1);
        {[], _} ->
            ok;
        {Killed, _} ->
            await(Killed),
            %% What they have spawned meanwhile gets no time to spawn more.
            passes(Leader, veche_term:clock(), Doubts)
    end.

await(_Tag, 0) ->
    ok;
await(Tag, Left) ->
    receive
        {Tag, _, process, _, _} -> await(Tag, Left - 1)
    end.
