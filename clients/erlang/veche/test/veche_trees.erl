%% @doc Supervision trees and children for the tests that have a scripted steward.
-module(veche_trees).

-behaviour(supervisor).

-export([suite/1, tree/2, supervisor/1, candidate/1, start_candidate/1, child/2, obey/0, linger/0, stubborn/0]).
-export([run/3, started/1, watch/1, reason/1, left/2, until/1, init/1, worker/2]).
-export([start_child/1, start_child/2, stop_child/1]).

-include("veche_test.hrl").

-import(veche_fake, [expect/1, elect/3]).

%% @doc Returns tests that each get an application and a steward of their own.
suite(Tests) ->
    [{atom_to_list(element(2, erlang:fun_info(T, name))), {spawn, {timeout, 300, isolated(T)}}} || T <- Tests].

isolated(Test) ->
    fun() ->
        process_flag(trap_exit, true),
        veche_fake:start(),
        try
            Test()
        after
            [exit(Tree, kill) || Tree <- [get(tree)], is_pid(Tree)],
            [veche_sweep:kill(Pid) || Pid <- processes(), is_keeper(Pid)],
            veche_fake:stop(),
            [application:unset_env(veche, Key) || Key <- veche_options:keys()]
        end
    end.

is_keeper(Pid) ->
    proc_lib:translate_initial_call(Pid) =:= {veche_keeper, init, 1}.

tree(Intensity, Children) ->
    {ok, Tree} = supervisor:start_link(?MODULE, {Intensity, Children}),
    put(tree, Tree),
    Tree.

supervisor(Children) ->
    #{id => sup, start => {supervisor, start_link, [?MODULE, {1, Children}]}, type => supervisor}.

candidate(Child) ->
    {ok, Candidate} = start_candidate(Child),
    put(tree, Candidate),
    expect([campaign, job]),
    Candidate.

%% @doc Starts a candidate below a supervisor that outlives the caller, and restarts nothing.
start_child(Name, Child) ->
    start_child(#{name => Name, child => Child}).

start_child(Options) ->
    Spec = veche:child_spec(maps:merge(#{crash_pause => 1000}, Options)),
    supervisor:start_child(kernel_safe_sup, Spec#{restart => temporary}).

stop_child(Name) ->
    supervisor:terminate_child(kernel_safe_sup, {veche, Name}).

start_candidate(Child) ->
    #{start := {M, F, A}} = veche:child_spec(job, Child),
    apply(M, F, A).

-spec init({integer(), [supervisor:child_spec()]}) -> {ok, {supervisor:sup_flags(), [supervisor:child_spec()]}}.
init({Intensity, Children}) ->
    {ok, {#{intensity => Intensity, period => 3600}, Children}}.

child(Id, Body) ->
    #{id => Id, start => {?MODULE, worker, [{self(), Id}, Body]}, shutdown => ?HOUR}.

-spec worker({pid(), atom()}, fun(() -> term())) -> {ok, pid()}.
worker({Test, Id}, Body) ->
    proc_lib:start_link(erlang, apply, [
        fun() ->
            process_flag(trap_exit, true),
            put(test, Test),
            Test ! {started, Id, self()},
            proc_lib:init_ack({ok, self()}),
            Body()
        end,
        []
    ]).

obey() ->
    receive
        {'EXIT', _, Reason} -> exit(Reason)
    end.

linger() ->
    receive
        {'EXIT', _, Reason} ->
            get(test) ! {lingering, self()},
            receive
                finish -> exit(Reason)
            end
    end.

stubborn() ->
    process_flag(trap_exit, true),
    timer:sleep(infinity).

%% Elects the node for an hour, and returns when the child has the name.
run(Name, Token, Id) ->
    elect(Name, Token, ?HOUR),
    Child = started(Id),
    {ok, Term} = veche:term(Name),
    await_name(Name, Child),
    {Child, Term}.

await_name(Name, Child) ->
    case veche:whereis_name(Name) of
        Child -> ok;
        undefined -> await_name(Name, Child)
    end.

started(Id) ->
    {started, Id, Pid} = ?await({started, Id, _}),
    watch(Pid).

%% A monitor is a signal, which another process's kill can overtake. The reason would then be noproc.
watch(Pid) ->
    monitor(process, Pid),
    until(fun() ->
        case process_info(Pid, monitored_by) of
            {monitored_by, Watchers} -> lists:member(self(), Watchers);
            undefined -> true
        end
    end),
    Pid.

reason(Pid) ->
    element(5, ?await({'DOWN', _, process, Pid, _})).

left(Name, Token) ->
    expect([withdraw, Name]),
    expect([done, Name, Token]).

%% Waits until a condition holds.
until(Condition) ->
    until(Condition, veche_term:clock() + ?HANG).

until(Condition, Deadline) ->
    case Condition() of
        true ->
            ok;
        false ->
            ?assert(veche_term:clock() < Deadline),
            timer:sleep(1),
            until(Condition, Deadline)
    end.
