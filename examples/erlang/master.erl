%% One of several Erlang nodes is the master: the one that has created a key in Veche. The key
%% lasts as long as a lease that the master renews. Then another node creates it.
%%
%%     erlc master.erl
%%     erl -noinput -sname a -run master main KEY HOST:PORT...
%%
%% Start a server with veche found, and put your code in place of work/2. Its token is the key's create
%% revision. If a renewal fails, the worker is killed, but not the programs that it has started.
-module(master).
-export([run/3, main/1]).

-define(TTL, 5000).    % ms from the latest renewal to the end of the lease
-define(MARGIN, 1000). % ms by which the work ends earlier

main([Key | Endpoints]) -> run(Key, Endpoints, fun work/2).

work(Token, Leads) ->
    true = Leads(), % before each step, since this node may have been suspended
    io:format("~s leads, token ~b~n", [node(), Token]),
    timer:sleep(1000),
    work(Token, Leads).

%% Runs Work(Token, Leads) in a process whenever this node becomes the master, and kills that
%% process before another node can become it. A later master has a larger token.
run(Key, [Endpoint | Others] = Endpoints, Work) ->
    try campaign(base64:encode(Key), Endpoints, Work)
    catch error:Why -> logger:warning("~s: ~p", [Endpoint, Why]), timer:sleep(1000)
    end,
    run(Key, Others ++ [Endpoint], Work).

campaign(Key, [Endpoint | _] = Endpoints, Work) ->
    Sent = now_ms(),
    [Lease] = post(Endpoint, "lease/grant", #{'TTL' => ?TTL div 1000}, "\"ID\":\"(\\d+)\""),
    Put = #{key => Key, value => base64:encode(atom_to_binary(node())), lease => Lease},
    Txn = #{compare => [#{key => Key, target => 'CREATE', create_revision => 0}], % no such key
            success => [#{request_put => Put}],
            failure => [#{request_range => #{key => Key}}]},
    case post(Endpoint, "kv/txn", Txn, "\"revision\":\"(\\d+)\".*\"response_(put|range)\"") of
        [Token, <<"put">>] ->
            Until = atomics:new(1, []),
            atomics:put(Until, 1, Sent + ?TTL - ?MARGIN),
            Leads = fun() -> now_ms() < atomics:get(Until, 1) end,
            {Worker, _} = spawn_monitor(fun() -> Work(binary_to_integer(Token), Leads) end),
            spawn(fun() -> kill_in_time(Worker, Until) end),
            lead(Endpoints, Lease, Worker, Until);
        [Revision, <<"range">>] ->
            wait_for_delete(Endpoint, Key, binary_to_integer(Revision) + 1)
    end.

wait_for_delete(Endpoint, Key, Revision) ->
    Watch = #{create_request => #{key => Key, start_revision => Revision, filters => ['NOPUT']}},
    try post(Endpoint, "watch", Watch, "\"events\"|\"canceled\"", 60000)
    catch error:{timeout, _} -> [] % the key may still exist, or the connection is dead
    end.

%% Renews the lease until the worker has ended.
lead([Endpoint | Others] = Endpoints, Lease, Worker, Until) ->
    receive
        {'DOWN', _, _, Worker, _} -> post(Endpoint, "lease/revoke", #{'ID' => Lease}, "\"header\"")
    after ?TTL div 5 ->
        Sent = now_ms(),
        try post(Endpoint, "lease/keepalive", #{'ID' => Lease}, "\"ID\":\"\\d+\"(.*)}}") of
            [<<>>] -> % no TTL: the lease has ended
                exit(Worker, kill),
                lead(Endpoints, Lease, Worker, Until);
            [_] ->
                atomics:put(Until, 1, Sent + ?TTL - ?MARGIN),
                lead(Endpoints, Lease, Worker, Until)
        catch error:Why ->
            logger:warning("~s: ~p", [Endpoint, Why]),
            lead(Others ++ [Endpoint], Lease, Worker, Until)
        end
    end.

kill_in_time(Worker, Until) ->
    case atomics:get(Until, 1) - now_ms() of
        Left when Left > 0 -> timer:sleep(Left), kill_in_time(Worker, Until);
        _ -> exit(Worker, kill)
    end.

now_ms() -> erlang:monotonic_time(millisecond).

%% Returns what Pattern captures in the answer of the JSON gateway, as soon as it matches.
post(Endpoint, Path, Request, Pattern) -> post(Endpoint, Path, Request, Pattern, 1000).

post(Endpoint, Path, Request, Pattern, Timeout) ->
    [Host, Port] = string:split(Endpoint, ":", trailing),
    {ok, Socket} = gen_tcp:connect(Host, list_to_integer(Port), [binary, {active, false}], 1000),
    Body = iolist_to_binary(json(Request)),
    Head = "POST /v3/~s HTTP/1.0\r\nContent-Length: ~b\r\n\r\n~s",
    gen_tcp:send(Socket, io_lib:format(Head, [Path, byte_size(Body), Body])),
    try read(Socket, Pattern, Timeout, <<>>)
    after gen_tcp:close(Socket)
    end.

read(Socket, Pattern, Timeout, Seen) ->
    case re:run(Seen, Pattern, [{capture, all_but_first, binary}]) of
        {match, Found} -> Found;
        nomatch ->
            case gen_tcp:recv(Socket, 0, Timeout) of
                {ok, More} -> read(Socket, Pattern, Timeout, <<Seen/binary, More/binary>>);
                {error, Why} -> error({Why, Seen})
            end
    end.

%% From OTP 27 on, json:encode/1 does the same.
json(Map) when is_map(Map) ->
    [${, lists:join($,, [[json(K), $:, json(V)] || {K, V} <- maps:to_list(Map)]), $}];
json(List) when is_list(List) -> [$[, lists:join($,, [json(V) || V <- List]), $]];
json(Number) when is_integer(Number) -> integer_to_list(Number);
json(Name) when is_atom(Name) -> json(atom_to_binary(Name));
json(Text) -> [$", Text, $"].
