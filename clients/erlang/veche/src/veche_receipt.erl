%% @private
%% @doc Tells whether a process that has exited may have read a request, without a further round trip.
%%
%% The reason of the exit proves nothing, since the handler of that very request may have given it. And nobody knows
%% what the process has left in its mailbox. So a system message goes ahead of the request. If that has no answer, the
%% process has read neither. Its timeout may also strike between the two. For that case, the system message installs a
%% debug function of the module `sys', which reports the timeout, and removes itself at the next event.
-module(veche_receipt).

-export([ask/1, may_have_read/1, debug/3]).

%% @doc Is called just before the request is sent.
-spec ask(pid()) -> reference().
ask(Pid) ->
    Alias = alias(),
    Install = {install, {Alias, fun ?MODULE:debug/3, {Alias, first}}},
    _ = erlang:send(Pid, {system, {Alias, Alias}, {debug, Install}}, [noconnect]),
    Alias.

%% @doc Is called once after each {@link ask/1}. The result counts only if the process's exit has been seen.
-spec may_have_read(reference()) -> boolean().
may_have_read(Alias) ->
    unalias(Alias),
    latest(Alias, false).

-spec latest(reference(), boolean()) -> boolean().
latest(Alias, Read) ->
    receive
        {Alias, Word} -> latest(Alias, Word =/= timed_out)
    after 0 -> Read
    end.

%% @doc Runs in the process that gets the request.
-spec debug({reference(), first | second}, sys:system_event(), term()) -> {reference(), second} | done.
debug({Alias, first}, {in, timeout}, _Name) ->
    Alias ! {Alias, timed_out},
    {Alias, second};
debug({_Alias, first}, _Event, _Name) ->
    done;
debug({Alias, second}, _Event, _Name) ->
    Alias ! {Alias, went_on},
    done.
