%% @private
%% @doc The keepers of a set on this node, one for each key. The set's process is their candidate.
-module(veche_set_members).

-export([new/1, update/3, retry/2, child/3, down/3, stop/1, children/1, masters/1]).

-export_type([t/0, plan/0]).

%% How long a key waits whose keeper could not start or was killed, and one whose specification could not be made.
-define(RETRY_MS, 1000).
-define(BROKEN_MS, 30000).

-type plan() :: #{set := atom(), child := fun((term()) -> veche:child()), value := [binary()], options := map()}.

-record(member, {
    key :: term(),
    version :: non_neg_integer(),
    spec :: veche_candidate:spec(),
    child :: pid() | undefined,
    leaving = false :: boolean()
}).

-record(members, {
    plan :: plan(),
    %% The versions of the keys that are present.
    wanted = #{} :: #{term() => non_neg_integer()},
    keepers = #{} :: #{term() => pid()},
    by_keeper = #{} :: #{pid() => #member{}}
}).

-opaque t() :: #members{}.

-spec new(plan()) -> t().
new(Plan) -> #members{plan = Plan}.

%% @doc Enters or leaves the election of a key whose entry has changed.
-spec update(term(), {non_neg_integer(), veche_shelf:state()}, t()) -> t().
update(Key, {Version, present}, M) ->
    retry(Key, M#members{wanted = (M#members.wanted)#{Key => Version}});
update(Key, {_Version, removed}, #members{keepers = Keepers, by_keeper = Members} = M) ->
    Unwanted = M#members{wanted = maps:remove(Key, M#members.wanted)},
    case Keepers of
        #{Key := Keeper} ->
            veche_keeper:leave(Keeper, {exit, shutdown}),
            Unwanted#members{by_keeper = Members#{Keeper := (map_get(Keeper, Members))#member{leaving = true}}};
        #{} ->
            retire(Key, Unwanted)
    end.

%% @doc Starts the keeper of a key that is present and has none. The set calls it at the message `{retry, Key}'.
-spec retry(term(), t()) -> t().
retry(_Key, #members{plan = #{options := #{standby := true}}} = M) ->
    M;
retry(Key, #members{wanted = Wanted, keepers = Keepers} = M) when
    is_map_key(Key, Wanted), not is_map_key(Key, Keepers)
->
    #{set := Set, child := Child, value := Value} = M#members.plan,
    try {[veche_name:checked({Set, Key}) | Value], veche_candidate:complete(Child(Key))} of
        {Entry, Spec} -> start(Key, Entry, Spec, M)
    catch
        Class:Reason:Stack ->
            veche_events:emit(set_failed, #{name => {Set, Key}, reason => {Class, Reason, Stack}}),
            later(Key, ?BROKEN_MS, M)
    end;
retry(_Key, M) ->
    M.

-spec start(term(), veche_steward:entry(), veche_candidate:spec(), t()) -> t().
start(Key, Entry, #{start := {Module, _, _}} = Spec, #members{plan = #{set := Set, options := Options}} = M) ->
    %% Loading it on demand would delay the takeover.
    _ = code:ensure_loaded(Module),
    Process = self(),
    Plan = #{name => {Set, Key}, entry => Entry, spec => Spec, options => Options, once => false, set => Set},
    case veche_keeper:start(Plan#{confirm => fun() -> veche_set:confirm(Process, Key) end}) of
        {ok, {Keeper, _Monitor}} ->
            Member = #member{key = Key, version = map_get(Key, M#members.wanted), spec = Spec},
            #members{keepers = Keepers, by_keeper = Members} = M,
            M#members{keepers = Keepers#{Key => Keeper}, by_keeper = Members#{Keeper => Member}};
        {error, _} ->
            later(Key, ?RETRY_MS, M)
    end.

-spec later(term(), pos_integer(), t()) -> t().
later(Key, Ms, M) ->
    _ = erlang:send_after(Ms, self(), {retry, Key}),
    M.

-spec retire(term(), t()) -> t().
retire(Key, #members{plan = #{set := Set}} = M) ->
    _ = catch veche_service:retire(veche_name:key({Set, Key})),
    M.

%% @doc Records the child that a keeper has reported.
-spec child(pid(), pid() | undefined, t()) -> t().
child(Keeper, Child, #members{by_keeper = Members} = M) when is_map_key(Keeper, Members) ->
    M#members{by_keeper = Members#{Keeper := (map_get(Keeper, Members))#member{child = Child}}};
child(_Keeper, _Child, M) ->
    M.

%% @doc Handles the exit of a keeper. If its child has ended for good, this node stays away
%% until the key is added again.
-spec down(pid(), term(), t()) -> t().
down(Keeper, Reason, #members{by_keeper = Members} = Before) when is_map_key(Keeper, Members) ->
    _ = veche_keeper:outcome(Keeper, Reason),
    {#member{key = Key, version = Version, leaving = Leaving}, Rest} = maps:take(Keeper, Members),
    M = Before#members{keepers = maps:remove(Key, Before#members.keepers), by_keeper = Rest},
    case {M#members.wanted, Reason} of
        {#{Key := Latest}, _} when Leaving; Latest =/= Version -> retry(Key, M);
        {#{Key := _}, {shutdown, {left, End}}} when End =:= ignore; element(1, End) =:= exit -> retire(Key, M);
        {#{Key := _}, _} -> later(Key, ?RETRY_MS, M);
        {#{}, _} -> retire(Key, M)
    end;
down(_Other, _Reason, M) ->
    M.

%% @doc Leaves all elections at once, and returns when all jobs are gone.
%% Calls fail meanwhile, since a child may make them.
-spec stop(t()) -> t().
stop(#members{by_keeper = Members, plan = Plan}) ->
    maps:foreach(fun(Keeper, _) -> veche_keeper:leave(Keeper, {exit, shutdown}) end, Members),
    await(Members),
    new(Plan).

-spec await(#{pid() => #member{}}) -> ok.
await(Members) when map_size(Members) =:= 0 ->
    ok;
await(Members) ->
    receive
        {'DOWN', _, process, Keeper, Reason} when is_map_key(Keeper, Members) ->
            _ = veche_keeper:outcome(Keeper, Reason),
            await(maps:remove(Keeper, Members));
        {'$gen_call', From, Request} when element(1, Request) =:= change; Request =:= keys ->
            gen_server:reply(From, {error, not_started}),
            await(Members);
        Note when element(1, Note) =:= child; element(1, Note) =:= sweeping ->
            await(Members)
    end.

%% @doc Returns what `supervisor:which_children/1' does.
-spec children(t()) -> [{term(), pid() | undefined, worker | supervisor, [module()] | dynamic}].
children(#members{by_keeper = Members}) ->
    [
        {Key, Child, Type, Modules}
     || #member{key = Key, child = Child, spec = #{type := Type, modules := Modules}} <- maps:values(Members)
    ].

%% @doc Returns how many children run on this node.
-spec masters(t()) -> non_neg_integer().
masters(M) -> length([Child || {_, Child, _, _} <- children(M), is_pid(Child)]).
