%% @private
%% @doc Stands for the child in the user's supervision tree, and exits as the child does.
%%
%% A supervisor may suspend or kill this process, so the work is done by a keeper outside the tree.
-module(veche_candidate).

-behaviour(gen_server).

-export([child_spec/1, complete/1, start_link/1, counts/1]).
-export([init/1, handle_call/3, handle_cast/2, handle_info/2, terminate/2]).

-export_type([spec/0]).

%% A child specification in which no default is left out.
-type spec() :: #{
    id := term(),
    start := {module(), atom(), [term()]},
    restart := permanent | transient | temporary,
    shutdown := brutal_kill | timeout(),
    type := worker | supervisor,
    modules := [module()] | dynamic,
    atom() => term()
}.

-record(state, {spec :: spec(), keeper :: pid() | undefined, child :: pid() | undefined}).

-spec child_spec(veche_keeper:plan()) -> supervisor:child_spec().
child_spec(#{name := Name, spec := Spec} = Plan) ->
    (maps:with([restart, significant], Spec))#{
        id => {veche, Name},
        start => {?MODULE, start_link, [Plan]},
        %% The keeper enforces the child's own value.
        shutdown => infinity,
        type => supervisor,
        modules => [?MODULE]
    }.

-spec complete(veche:child()) -> spec().
complete(Module) when is_atom(Module) ->
    complete({Module, []});
complete({Module, Arg}) when is_atom(Module) ->
    complete(Module:child_spec(Arg));
complete({Id, Start, Restart, Shutdown, Type, Modules}) ->
    complete(#{
        id => Id, start => Start, restart => Restart, shutdown => Shutdown, type => Type, modules => Modules
    });
complete(Spec) ->
    case supervisor:check_childspecs([Spec]) of
        ok -> ok;
        {error, Why} -> error({bad_child_spec, Why})
    end,
    #{start := {Module, _, _}} = Spec,
    Shutdown =
        case Spec of
            #{type := supervisor} -> infinity;
            #{} -> 5000
        end,
    maps:merge(#{restart => permanent, shutdown => Shutdown, type => worker, modules => [Module]}, Spec).

-spec start_link(veche_keeper:plan()) -> gen_server:start_ret().
start_link(#{options := Given} = Plan) ->
    Options = veche_options:complete(Given, veche_app:defaults()),
    gen_server:start_link(?MODULE, Plan#{options := Options, supervisor => veche_upgrade:origin()}, []).

-spec init(veche_keeper:plan()) -> {ok, #state{}} | {stop, term()}.
init(#{spec := Spec, options := #{standby := true}}) ->
    {ok, #state{spec = Spec}};
init(#{spec := #{start := {Module, _, _}} = Spec} = Plan) ->
    process_flag(trap_exit, true),
    %% Loading it on demand would delay the takeover.
    _ = code:ensure_loaded(Module),
    case veche_keeper:start(Plan) of
        {ok, {Keeper, _Monitor}} -> {ok, #state{spec = Spec, keeper = Keeper}};
        {error, Reason} -> {stop, Reason}
    end.

%% Release upgrades and observer walk the tree with these calls of the module supervisor.
-spec handle_call(term(), gen_server:from(), #state{}) -> {reply, term(), #state{}}.
handle_call(which_children, _From, S) ->
    {reply, children(S), S};
handle_call(count_children, _From, S) ->
    {reply, counts(children(S)), S};
handle_call(_Request, _From, S) ->
    {reply, {error, not_supported}, S}.

-spec children(#state{}) -> [tuple()].
children(#state{spec = #{id := Id, type := Type, modules := Modules}, child = Child}) -> [{Id, Child, Type, Modules}].

%% @doc Returns what `supervisor:count_children/1' does, given the result of `supervisor:which_children/1'.
-spec counts([tuple()]) -> [{atom(), non_neg_integer()}].
counts(Children) ->
    [
        {specs, length(Children)},
        {active, length([Pid || {_, Pid, _, _} <- Children, is_pid(Pid)])},
        {supervisors, length([Id || {Id, _, supervisor, _} <- Children])},
        {workers, length([Id || {Id, _, worker, _} <- Children])}
    ].

-spec handle_cast(term(), #state{}) -> {noreply, #state{}}.
handle_cast(_Request, S) ->
    {noreply, S}.

-spec handle_info(term(), #state{}) -> {noreply, #state{}} | {stop, term(), #state{}}.
handle_info({child, Keeper, Child}, #state{keeper = Keeper} = S) ->
    {noreply, S#state{child = Child}};
handle_info({spec, Keeper, Spec}, #state{keeper = Keeper} = S) ->
    {noreply, S#state{spec = Spec}};
handle_info({'DOWN', _, process, Keeper, Reason}, #state{keeper = Keeper} = S) ->
    Idle = S#state{keeper = undefined, child = undefined},
    case veche_keeper:outcome(Keeper, Reason) of
        ignore -> {noreply, Idle};
        {exit, Why} -> {stop, Why, Idle};
        Refusal -> {stop, Refusal, Idle}
    end;
handle_info(_Message, S) ->
    {noreply, S}.

-spec terminate(term(), #state{}) -> term().
terminate(_Reason, #state{keeper = undefined}) ->
    ok;
terminate(_Reason, #state{keeper = Keeper}) ->
    veche_keeper:leave(Keeper, {exit, shutdown}),
    %% A supervisor stops its children one at a time. If each waited for a pass over a large node, none could
    %% share one. There the candidate exits once the child is down, and the keeper does the rest.
    Large = veche_census:rest() > 0,
    receive
        {sweeping, Keeper} when Large -> ok;
        {'DOWN', _, process, Keeper, Reason} -> veche_keeper:outcome(Keeper, Reason)
    end.
