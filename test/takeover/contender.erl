%% @doc An Erlang node whose job prints steps while it is the master, by veche or by global.
-module(contender).

-behaviour(supervisor).

-export([veche/1, global/1, init/1, start_job/0]).

-spec veche([string()]) -> no_return().
veche([MiB]) ->
    fill(MiB),
    register(?MODULE, self()),
    {ok, _} = application:ensure_all_started(veche),
    {ok, _} = supervisor:start_link(?MODULE, []),
    serve().

-spec init([]) -> {ok, {supervisor:sup_flags(), [supervisor:child_spec()]}}.
init([]) ->
    {ok, {#{}, [veche:child_spec(job, #{id => job, start => {?MODULE, start_job, []}})]}}.

-spec start_job() -> {ok, pid()}.
start_job() ->
    {ok, Term} = veche:term(job),
    Job = spawn_link(fun() -> work(veche:token(Term), fun() -> veche:valid(Term) end) end),
    ?MODULE ! {job, Job, Term},
    {ok, Job}.

-spec global([string()]) -> no_return().
global([MiB | Names]) ->
    fill(MiB),
    [connect(list_to_atom(Name)) || Name <- Names],
    ok = global:sync(),
    spawn_link(fun compete/0),
    serve().

fill(MiB) ->
    Ballast = [binary:copy(<<0:8192/unit:8>>, 128) || _ <- lists:seq(1, list_to_integer(MiB))],
    persistent_term:put(ballast, Ballast).

connect(Node) ->
    Node =:= node() orelse net_kernel:connect_node(Node) orelse (timer:sleep(20) =:= ok andalso connect(Node)).

compete() ->
    case global:whereis_name(job) of
        undefined ->
            global:register_name(job, self()) =:= yes andalso work(0, fun() -> true end);
        Master ->
            Monitor = monitor(process, Master),
            receive
                {'DOWN', Monitor, _, _, _} -> ok
            end
    end,
    compete().

work(Token, Valid) ->
    Now = os:system_time(microsecond),
    Valid() andalso io:format("step ~s ~b ~b~n", [os:getpid(), Token, Now]),
    timer:sleep(2),
    work(Token, Valid).

%% Reports the ends of jobs, and halts when the harness has gone.
serve() ->
    open_port({fd, 0, 1}, [in, eof]),
    io:format("ready~n"),
    report().

report() ->
    receive
        {job, Job, Term} -> monitor(process, Job, [{tag, {ended, Term}}]);
        {{ended, Term}, _, _, _, _} -> io:format("ended ~b~n", [veche:token(Term)]);
        {_, eof} -> halt()
    end,
    report().
