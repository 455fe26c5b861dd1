%% @private
%% @doc Fetches the child specification that a candidate's supervisor has now. A hot upgrade replaces it there,
%% and tells no child.
%%
%% The supervisor is asked before each term, but only briefly: it may be starting a sibling that waits for
%% this very term. So it is also asked whenever it has called `veche:child_spec/1', as its `init/1' usually does.
-module(veche_upgrade).

-export([origin/0, fetch/3]).

-export_type([changes/0]).

-type changes() :: #{spec => veche_candidate:spec(), once => boolean()}.

%% @doc Returns the calling process if it is a user's supervisor. Only its stack tells that, since Elixir's
%% `DynamicSupervisor' has the same initial call, and would crash at the question.
-spec origin() -> pid() | none.
origin() ->
    {current_stacktrace, Stack} = process_info(self(), current_stacktrace),
    case lists:keymember(supervisor, 1, Stack) of
        true -> self();
        false -> none
    end.

%% @doc Waits for the supervisor's answer. The user may have given the candidate another id.
-spec fetch(Supervisor :: pid(), Candidate :: pid(), veche:name()) -> changes().
fetch(Supervisor, Candidate, Name) ->
    try
        case supervisor:get_childspec(Supervisor, {veche, Name}) of
            {error, _} ->
                {Id, _, _, _} = lists:keyfind(Candidate, 2, supervisor:which_children(Supervisor)),
                changes(supervisor:get_childspec(Supervisor, Id), Name);
            Found ->
                changes(Found, Name)
        end
    catch
        %% The supervisor or the candidate has ended.
        _:_ -> #{}
    end.

-spec changes(term(), veche:name()) -> changes().
changes({ok, #{start := {veche_candidate, start_link, [#{name := Name} = Plan]}}}, Name) ->
    maps:with([spec, once], Plan);
changes(_Other, _Name) ->
    #{}.
