%% @private
%% @doc Decides which keys of a shard run, and when its list is stored. The functions are pure.
%%
%% <ul>
%% <li>A key has one parent at a time. The next starts only after the exit of the last.</li>
%% <li>A stored list changes by one put at a time, and a change takes effect only after its put.</li>
%% <li>A put that had to be repeated may still land later. So it is the last one of its term.</li>
%% <li>A read of the function `keys' may miss the changes since it was asked for. Those count for more.</li>
%% </ul>
-module(veche_shard_rules).

-export([new/2, handle/2, keys/1, count/1]).

-export_type([t/0, event/0, effect/0, outcome/0]).

-type key() :: term().
-type verb() :: add | remove.
-type change() :: {From :: term(), verb(), [key()]}.
%% Why a parent has exited. After `ended' and `ignore', its child is not to be restarted.
-type outcome() :: crashed | ended | ignore | stopped | killed.
-type event() ::
    {listed, [key()]}
    | {change, change()}
    | {stored, veche_shelf:result()}
    | {demand, key()}
    %% `Pause' follows the next crash, and `Awaited' says that a caller waits for the key.
    | {exited, key(), outcome(), Pause :: non_neg_integer(), Awaited :: boolean()}.
-type effect() ::
    {start, key(), Pause :: non_neg_integer()}
    | {stop | hurry, key()}
    | {store | dropped, [key()]}
    | {reply, From :: term(), {ok, []} | {error, term()}}
    | resign.

-record(rules, {
    source :: stored | function,
    on_demand :: boolean(),
    listed = #{} :: #{key() => []},
    parents = #{} :: #{key() => running | stopping},
    %% The changes since the function was last read.
    recent = #{} :: #{key() => verb()},
    %% The changes that wait for the put, and that of the put. There is none after `closed'.
    waiting = queue:new() :: queue:queue(change()),
    storing = none :: change() | none | closed
}).

-opaque t() :: #rules{}.

-spec new(stored | function, OnDemand :: boolean()) -> t().
new(Source, OnDemand) -> #rules{source = Source, on_demand = OnDemand}.

-spec keys(t()) -> [key()].
keys(R) -> maps:keys(R#rules.listed).

-spec count(t()) -> non_neg_integer().
count(R) -> map_size(R#rules.listed).

-spec handle(event(), t()) -> {[effect()], t()}.
handle({listed, Keys}, #rules{listed = Old, recent = Recent} = R) ->
    New = maps:fold(fun(Key, Verb, Listed) -> changed(Verb, [Key], Listed) end, maps:from_keys(Keys, []), Recent),
    Gone = [Key || Key <- maps:keys(Old), not is_map_key(Key, New)],
    Come = [Key || Key <- maps:keys(New), not is_map_key(Key, Old)],
    Dropped = {[{dropped, Gone} || Gone =/= []], R#rules{listed = New, recent = #{}}},
    carry_out(add, Come, carry_out(remove, Gone, Dropped));
handle({change, {_From, Verb, Keys} = Change}, #rules{source = function, recent = Recent} = R) ->
    accept(Change, R#rules{recent = maps:merge(Recent, maps:from_keys(Keys, Verb))});
handle({change, Change}, R) ->
    store_next({[], R#rules{waiting = queue:in(Change, R#rules.waiting)}});
handle({stored, ok}, #rules{storing = {_, _, _} = Change} = R) ->
    store_next(accept(Change, R#rules{storing = none}));
handle({stored, repeated}, #rules{storing = {_, _, _} = Change} = R) ->
    {Effects, Closed} = accept(Change, R#rules{storing = closed}),
    {[resign | Effects], Closed};
handle({stored, {error, _} = Refusal}, #rules{storing = {From, _, _}} = R) ->
    store_next({[{reply, From, Refusal}], R#rules{storing = none}});
handle({demand, Key}, #rules{on_demand = true} = R) ->
    hurry(Key, start(Key, 0, {[], R}));
handle({demand, Key}, R) ->
    hurry(Key, {[], R});
handle({exited, Key, Outcome, Pause, Awaited}, #rules{parents = Parents} = R) ->
    {Phase, Others} = maps:take(Key, Parents),
    Restarts = is_map_key(Key, R#rules.listed) andalso (Phase =:= stopping orelse Outcome =:= crashed),
    Demanded = Awaited andalso R#rules.on_demand andalso Outcome =/= ignore,
    Free = {[], R#rules{parents = Others}},
    case {Restarts orelse Demanded, Awaited} of
        {false, _} -> Free;
        {true, false} -> start(Key, Pause, Free);
        {true, true} -> hurry(Key, start(Key, Pause, Free))
    end.

%% The functions below add to a result.

-spec store_next({[effect()], t()}) -> {[effect()], t()}.
store_next({Effects, #rules{storing = none, listed = Old} = Before} = Result) ->
    case queue:out(Before#rules.waiting) of
        {empty, _} ->
            Result;
        {{value, {_From, Verb, Keys} = Change}, Rest} ->
            R = Before#rules{waiting = Rest},
            case changed(Verb, Keys, Old) of
                New when map_size(New) =/= map_size(Old) ->
                    {Effects ++ [{store, maps:keys(New)}], R#rules{storing = Change}};
                _Same ->
                    {More, Accepted} = accept(Change, R),
                    store_next({Effects ++ More, Accepted})
            end
    end;
store_next(Result) ->
    Result.

-spec accept(change(), t()) -> {[effect()], t()}.
accept({From, Verb, Keys}, R) ->
    {Effects, Changed} = carry_out(Verb, Keys, {[], R#rules{listed = changed(Verb, Keys, R#rules.listed)}}),
    {Effects ++ [{reply, From, {ok, []}}], Changed}.

-spec changed(verb(), [key()], #{key() => []}) -> #{key() => []}.
changed(add, Keys, Listed) -> maps:merge(Listed, maps:from_keys(Keys, []));
changed(remove, Keys, Listed) -> maps:without(Keys, Listed).

-spec carry_out(verb(), [key()], {[effect()], t()}) -> {[effect()], t()}.
carry_out(add, Keys, Result) -> lists:foldl(fun(Key, Acc) -> start(Key, 0, Acc) end, Result, Keys);
carry_out(remove, Keys, Result) -> lists:foldl(fun stop/2, Result, Keys).

-spec start(key(), non_neg_integer(), {[effect()], t()}) -> {[effect()], t()}.
start(Key, _Pause, {_, #rules{parents = Parents}} = Result) when is_map_key(Key, Parents) ->
    Result;
start(Key, Pause, {Effects, #rules{parents = Parents} = R}) ->
    {[{start, Key, Pause} | Effects], R#rules{parents = Parents#{Key => running}}}.

-spec stop(key(), {[effect()], t()}) -> {[effect()], t()}.
stop(Key, {Effects, #rules{parents = Parents} = R}) when map_get(Key, Parents) =:= running ->
    {[{stop, Key} | Effects], R#rules{parents = Parents#{Key := stopping}}};
stop(_Key, Result) ->
    Result.

-spec hurry(key(), {[effect()], t()}) -> {[effect()], t()}.
hurry(Key, {Effects, #rules{parents = Parents} = R}) when is_map_key(Key, Parents) -> {Effects ++ [{hurry, Key}], R};
hurry(_Key, Result) -> Result.
