%% @doc A singleton of the set tenants, for the tests that test/clients runs on real nodes. It keeps a count from term
%% to term, and saves that through a sibling of its set, as an application does through its Repo.
-module(veche_tenant).

-behaviour(gen_server).

-export([run/1, stop/0, running/0, running/1, shards/1, count_all/1, cast_all/1, spec/1]).
-export([start_repo/0, start_link/1, init/1, handle_call/3, handle_cast/2, terminate/2]).

%% @doc Starts the set with further options, after the sibling, below a supervisor that tolerates no restart.
-spec run(map()) -> ok.
run(Options) ->
    Repo = #{id => repo, start => {?MODULE, start_repo, []}},
    Set = veche:child_spec(maps:merge(#{set => tenants, child => fun spec/1}, Options)),
    {ok, Tree} = supervisor:start_link({local, tree}, veche_trees, {0, [Repo, Set]}),
    unlink(Tree),
    ok.

-spec spec(term()) -> supervisor:child_spec().
spec(Key) when Key =/= unspecified -> #{id => Key, start => {?MODULE, start_link, [Key]}, shutdown => 60000}.

-spec stop() -> ok.
stop() -> gen_server:stop(tree).

%% @doc Returns the keys whose children run on this node.
-spec running() -> [term()].
running() -> lists:sort(running(tree)) -- [repo].

%% @doc Returns the ids of the workers below a supervisor, unless it has just ended.
-spec running(supervisor:sup_ref()) -> [term()].
running(Supervisor) ->
    try supervisor:which_children(Supervisor) of
        Children ->
            [Id || {Id, Pid, worker, _} <- Children, is_pid(Pid)] ++
                [Id || {_, Pid, supervisor, _} <- Children, is_pid(Pid), Id <- running(Pid)]
    catch
        exit:_ -> []
    end.

%% @doc Returns how many shards of a set serve on this node.
-spec shards(atom()) -> non_neg_integer().
shards(Set) -> length([N || N <- veche_place:indexes(), is_pid(veche_registry:local(veche_place:shard(Set, N)))]).

%% @doc Raises the counts of the keys from 1 on, and returns the different results. A call may cross a move.
-spec count_all(pos_integer()) -> [integer()].
count_all(Keys) -> lists:usort([count(Key) || Key <- lists:seq(1, Keys)]).

count(Key) ->
    try
        veche:call({tenants, Key}, count, 60000)
    catch
        exit:{Crossed, _} when Crossed =:= shutdown; Crossed =:= noproc -> count(Key)
    end.

%% @doc Casts three times to each key from 1 on, and checks that all are handled in their order.
-spec cast_all(pos_integer()) -> ok.
cast_all(Keys) ->
    {Sender, Casts} = {self(), [{Key, N} || Key <- lists:seq(1, Keys), N <- [1, 2, 3]]},
    [ok = veche:cast({tenants, Key}, fun() -> Sender ! {Key, N} end, 60000) || {Key, N} <- Casts],
    Casts = [receive {Key, _} = Handled -> Handled end || {Key, _} <- Casts],
    ok.

-spec start_repo() -> gen_event:start_ret().
start_repo() -> gen_event:start_link({local, repo}).

-spec start_link(term()) -> gen_server:start_ret().
start_link(Key) -> gen_server:start_link(?MODULE, Key, []).

-spec init(term()) -> {ok, {term(), integer()}}.
init(Key) when Key =/= broken ->
    process_flag(trap_exit, true),
    note(start, Key),
    case veche:get(veche_name:key({count, Key})) of
        {ok, undefined} -> {ok, {Key, 0}};
        {ok, Count} -> {ok, {Key, binary_to_integer(Count)}}
    end.

-spec handle_call(count, gen_server:from(), State) -> {reply, integer(), State}.
handle_call(count, _From, {Key, Count}) -> {reply, Count + 1, {Key, Count + 1}}.

-spec handle_cast(fun(), State) -> {noreply, State}.
handle_cast(Fun, S) ->
    Fun(),
    {noreply, S}.

-spec terminate(term(), {term(), integer()}) -> ok.
terminate(_Reason, {Key, Count}) ->
    note(stop, Key),
    [] = gen_event:which_handlers(repo),
    {ok, Term} = veche:term({tenants, Key}),
    ok = veche:put(Term, veche_name:key({count, Key}), integer_to_binary(Count)).

%% All nodes of a test share their directory.
note(What, Key) -> ok = file:write_file("journal", io_lib:format("~s ~s ~w~n", [What, node(), Key]), [append, raw]).
