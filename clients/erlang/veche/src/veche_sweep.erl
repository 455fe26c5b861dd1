%% @private
%% @doc Kills the processes that have a certain group leader. Links would not do: a process can trap
%% exits or be spawned without a link, but it inherits its group leader.
-module(veche_sweep).

%% Erlang cannot list the processes of one group leader. So a sweep takes a pass over all processes of the node, and
%% its cost grows with the node.
%%
%% Terms that end together share their passes (veche_census.erl). But a supervisor stops its children one at a time. On
%% a node with 5,000 processes or more, a candidate therefore exits as soon as its child is down. Its term is still
%% released only after the passes.
%%
%% Spawns are not tracked, although the cost would then follow the job alone. Tracking needs a trace, and each kind of
%% trace has a fault:
%%
%%   - The flags procs and set_on_spawn on the job: before OTP 27, a process has only one tracer, so dbg could not
%%     attach to a singleton.
%%   - A meta trace of the functions that spawn: it slows every spawn of the node. A function that a later OTP adds
%%     would let processes escape.
%%   - A trace session: it needs OTP 27, so there would be two mechanisms to keep safe.
%%
%% A process that is killed inside a dirty NIF shows only in a count (veche_native.erl). The package waits for that
%% count to fall, but misses a process that a link or the job's own supervisor has ended. To compare the count with all
%% living processes would find that one too. But that comparison is not atomic, so it would halt healthy nodes.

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
