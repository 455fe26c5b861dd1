%% @doc Lets a test play the steward: bash relays the port to a socket of the test's process.
%%
%% The relay leaves out the lines for the alerts and the reason in done, which the transcripts check. It passes the
%% line lock on only if the variable LOCKS is set, and ends at the line close unless LINGER is.
-module(veche_fake).

-export([start/0, listen/0, stop/0, start_application/0, accept/0, accept/1, send/1, next/0]).
-export([expect/1, elect/3, promise/1, quiet/0, closed/0]).

-include("veche_test.hrl").

%% @doc Starts the application with a steward whose asks are an hour apart.
-spec start() -> ok.
start() ->
    listen(),
    start_application().

%% @doc Makes the calling process the steward of the application's next start.
-spec listen() -> ok.
listen() ->
    {ok, Listener} = gen_tcp:listen(0, [binary, {ip, loopback}, {active, false}, {packet, line}, {nodelay, true}]),
    {ok, Port} = inet:port(Listener),
    put(listener, Listener),
    Program = filename:join(os:getenv("TMPDIR", "/tmp"), "veche-fake-" ++ os:getpid()),
    Script =
        "#!/usr/bin/env bash\nexec 3<>/dev/tcp/127.0.0.1/~b\n"
        "[ \"$LINGER\" ] || quit='/^close$/Q'\n"
        "[ \"$LOCKS\" ] || lock='|lock'\n"
        "cat <&3 & sed -uE \"/^(lasting|retired$lock) /d; s/^(done [^ ]+ [^ ]+) .*/\\1/; $quit\" <&0 >&3 &\n"
        "wait -n\nkill $(jobs -p) 2>/dev/null\n",
    ok = file:write_file(Program, io_lib:format(Script, [Port])),
    ok = file:change_mode(Program, 8#700),
    ok = application:set_env(veche, program, Program).

-spec stop() -> ok.
stop() ->
    _ = application:stop(veche),
    ok = file:delete(application:get_env(veche, program, none)).

-spec start_application() -> ok.
start_application() ->
    {_, Monitor} = spawn_monitor(fun() -> exit(application:start(veche)) end),
    accept(),
    ?assertMatch({_, _, _, _, ok}, ?await({'DOWN', Monitor, _, _, _})).

%% @doc Greets the next steward. The grace is 100 ms.
-spec accept() -> ok.
accept() ->
    accept([]).

%% @doc Like {@link accept/0}, with lines that precede hello.
-spec accept([[veche_line:word()]]) -> ok.
accept(Lines) ->
    {ok, Socket} = gen_tcp:accept(get(listener), ?HANG),
    put(steward, Socket),
    expect([hello, 1, list_to_binary(os:getpid())]),
    lists:foreach(fun send/1, Lines),
    send([hello, 1, ?HOUR, 100]).

-spec send([veche_line:word()]) -> ok.
send(Words) ->
    ok = gen_tcp:send(get(steward), veche_line:encode(Words)).

-spec next() -> [binary()].
next() ->
    {ok, Line} = gen_tcp:recv(get(steward), 0, ?HANG),
    veche_line:decode(string:chomp(Line)).

-spec expect([veche_line:word()]) -> ok.
expect(Words) ->
    ?assertEqual({ok, iolist_to_binary(veche_line:encode(Words))}, gen_tcp:recv(get(steward), 0, ?HANG)).

%% @doc Begins a term that is valid for Ms.
-spec elect(atom() | binary(), veche:token(), pos_integer()) -> ok.
elect(Name, Token, Ms) ->
    send([elected, Name, Token]),
    [<<"ask">>, N] = next(),
    send([valid, N, Ms]).

%% @doc Has the application ask now rather than in an hour, and promises Ms.
-spec promise(pos_integer()) -> ok.
promise(Ms) ->
    [Timer] = [Field || Field <- tuple_to_list(sys:get_state(veche_steward)), is_reference(Field)],
    veche_steward ! {timeout, Timer, tick},
    [<<"ask">>, N] = next(),
    send([valid, N, Ms]),
    quiet().

%% @doc Asserts that the application has read all lines, and has written no further one.
-spec quiet() -> ok.
quiet() ->
    send([elected, marker, 1]),
    expect([done, marker, 1]).

-spec closed() -> ok.
closed() ->
    ?assertEqual({error, closed}, gen_tcp:recv(get(steward), 0, ?HANG)).
