%% @doc An application with a set, which uses only what the manual shows. It ends once it has printed the set's keys.
-module(stored_set).

-export([record/0, open/0, start_link/1, init/1, handle_call/3, handle_cast/2]).

%% @doc Stores keys of several types, and removes one.
record() ->
    start(),
    ok = veche:add_keys(tenants, [removed, {region, 1}, <<"ü"/utf8>> | lists:seq(100, 139)]),
    ok = veche:add_keys(tenants, [7, <<"7">>, "seven"]),
    ok = veche:remove_keys(tenants, [removed]),
    report().

%% @doc Runs the keys that are stored.
open() ->
    start(),
    report().

start() ->
    {ok, _} = application:ensure_all_started(veche),
    Child = fun(Key) -> #{id => Key, start => {?MODULE, start_link, [Key]}} end,
    {ok, _} = supervisor:start_child(kernel_safe_sup, veche:child_spec(#{set => tenants, child => Child})).

%% Prints the answer of each key's singleton.
report() ->
    Keys = await(fun(Keys) -> length(Keys) >= 45 end),
    [io:format("~w~n", [veche:call({tenants, Key}, key, 60000)]) || Key <- lists:sort(Keys)],
    init:stop().

await(Ready) ->
    {ok, Keys} = veche:keys(tenants),
    case Ready(Keys) of
        true -> Keys;
        false -> timer:sleep(20), await(Ready)
    end.

start_link(Key) -> gen_server:start_link(?MODULE, Key, []).

init(Key) -> {ok, Key}.

handle_call(key, _From, Key) -> {reply, Key, Key}.

handle_cast(_Request, Key) -> {noreply, Key}.
