%% @doc A singleton of the set tenants, for the tests that test/clients runs on real nodes. It keeps a count from term
%% to term, and saves that through a sibling of its set, as an application does through its Repo.
-module(veche_tenant).

-behaviour(gen_server).

-export([run/1, stop/0, running/0, start_repo/0, start_link/1, init/1, handle_call/3, handle_cast/2, terminate/2]).

%% @doc Starts the set with further options, after the sibling, below a supervisor that tolerates no restart.
-spec run(map()) -> ok.
run(Options) ->
    Child = fun(Key) when Key =/= unspecified ->
        #{id => Key, start => {?MODULE, start_link, [Key]}, shutdown => 60000}
    end,
    Repo = #{id => repo, start => {?MODULE, start_repo, []}},
    Set = veche:child_spec(Options#{set => tenants, child => Child}),
    {ok, Tree} = supervisor:start_link({local, tree}, veche_trees, {0, [Repo, Set]}),
    unlink(Tree),
    ok.

-spec stop() -> ok.
stop() -> gen_server:stop(tree).

%% @doc Returns the keys whose children run on this node.
-spec running() -> [term()].
running() -> lists:sort([Key || #{name := {tenants, Key}, pid := Pid} <- veche_registry:candidates(), is_pid(Pid)]).

-spec start_repo() -> gen_event:start_ret().
start_repo() -> gen_event:start_link({local, repo}).

-spec start_link(term()) -> gen_server:start_ret().
start_link(Key) -> gen_server:start_link(?MODULE, Key, []).

-spec init(term()) -> {ok, {term(), integer()}}.
init(Key) when Key =/= broken ->
    process_flag(trap_exit, true),
    _ = [erlang:send(Watcher, {started, Key}) || Watcher <- [whereis(watcher)], is_pid(Watcher)],
    case veche:get(veche_name:key({count, Key})) of
        {ok, undefined} -> {ok, {Key, 0}};
        {ok, Count} -> {ok, {Key, binary_to_integer(Count)}}
    end.

-spec handle_call(count, gen_server:from(), State) -> {reply, integer(), State}.
handle_call(count, _From, {Key, Count}) -> {reply, Count + 1, {Key, Count + 1}}.

-spec handle_cast(term(), State) -> {noreply, State}.
handle_cast(_Request, S) -> {noreply, S}.

-spec terminate(term(), {term(), integer()}) -> ok.
terminate(_Reason, {Key, Count}) ->
    [] = gen_event:which_handlers(repo),
    {ok, Term} = veche:term({tenants, Key}),
    ok = veche:put(Term, veche_name:key({count, Key}), integer_to_binary(Count)).
