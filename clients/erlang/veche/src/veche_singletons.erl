%% @private
%% @doc The supervisor of the singletons that are started at run time.
%%
%% It restarts nothing, so no singleton can exhaust it. Its candidates pause after a crash instead.
-module(veche_singletons).

-behaviour(supervisor).

-export([start_link/0, start_child/2, stop_child/1, init/1]).

-spec start_link() -> supervisor:startlink_ret().
start_link() ->
    supervisor:start_link({local, ?MODULE}, ?MODULE, []).

-spec start_child(binary(), supervisor:child_spec()) -> {ok, pid()} | {error, term()}.
start_child(Key, #{start := _} = Spec) ->
    try supervisor:start_child(?MODULE, maps:remove(significant, Spec#{id => Key, restart => temporary})) of
        {ok, Candidate} -> {ok, Candidate};
        {error, {already_started, Pid}} -> {error, {already_started, Pid}};
        {error, {Reason, _Child}} -> {error, Reason}
    catch
        exit:_ -> {error, {not_started, veche}}
    end.

%% @doc Ends the job before it asks the supervisor, which could do nothing else meanwhile. Another process
%% does both, since the caller may be part of the job.
-spec stop_child(binary()) -> ok | {error, not_found}.
stop_child(Key) ->
    Alias = alias([reply]),
    {_, Monitor} = spawn_monitor(fun() ->
        group_leader(whereis(init), self()),
        Alias ! {Alias, stop(Key)}
    end),
    receive
        {Alias, Result} ->
            demonitor(Monitor, [flush]),
            Result;
        {'DOWN', Monitor, process, _, Reason} ->
            exit(Reason)
    end.

stop(Key) ->
    try
        case candidate(Key) of
            Candidate when is_pid(Candidate) ->
                veche_candidate:retire(Candidate),
                _ = supervisor:terminate_child(?MODULE, Key),
                ok;
            _ ->
                {error, not_found}
        end
    catch
        %% The application does not run.
        exit:_ -> {error, not_found}
    end.

%% The supervisor can only list all its children. So it is asked only about a candidate that is in no election.
-spec candidate(binary()) -> pid() | restarting | undefined.
candidate(Key) ->
    Entered = veche_steward:candidate(Key),
    case is_pid(Entered) andalso process_info(Entered, parent) =:= {parent, whereis(?MODULE)} of
        true -> Entered;
        false -> hd([Child || {Id, Child, _, _} <- supervisor:which_children(?MODULE), Id =:= Key] ++ [undefined])
    end.

-spec init([]) -> {ok, {supervisor:sup_flags(), []}}.
init([]) ->
    {ok, {#{strategy => one_for_one}, []}}.
