%% @doc Runs a child on one node of a cluster at a time.
%%
%% Put {@link child_spec/2} into a supervisor on every node. The node that wins the election, the
%% <em>master</em>, runs the child for a <em>term</em>. At most one term of an election is valid at
%% any instant. `{via, veche, Name}' addresses the child from any connected node.
%%
%% Names, keys and values may be atoms, strings or binaries. They come back as binaries, except
%% that a message carries the name as the caller gave it.
-module(veche).

-export([child_spec/1, child_spec/2, term/1, valid/1, token/1, resign/1, put/3]).
-export([leader/1, members/1, subscribe/1, subscribe/2, unsubscribe/1, join/1, join/2, leave/1]).
-export([follow/1, follow/2, unfollow/1, ready/0, ready/1]).
-export([whereis_name/1, send/2, register_name/2, unregister_name/1]).

-export_type([text/0, mandate/0, token/0, member/0, child/0, message/0, stale_message/0]).

-type text() :: atom() | binary() | unicode:chardata().
-type mandate() :: veche_term:t().
%% A term of an election.
-type token() :: pos_integer().
-type member() :: {token(), Value :: binary()}.
-type child() :: supervisor:child_spec() | module() | {module(), Arg :: term()}.
%% A module stands for the result of its `child_spec/1', as in Elixir.
-type message() ::
    {veche, Name :: text(),
        {members, [member()]}
        | {joined, token()}
        | {value, binary() | undefined}
        | {error, {refused, binary()}}}.
%% What {@link subscribe/1}, {@link join/2} and {@link follow/1} send. None follows an error.
%% Their effects survive a restart of the steward, but not of the application.
-type stale_message() :: {veche, Name :: text(), stale}.
%% What {@link subscribe/2} and {@link follow/2} send when a view ceases to be current.

%% @doc Returns a specification with the id `{veche, Name}' that runs `Child' while this node is
%% the master of `Name'.
%%
%% The child is shut down when the term ends, and is killed if it outlasts its `shutdown' value or
%% the term. All processes that it has spawned on this node, linked or not, are killed before the
%% term is released. They are recognized by a group leader of their own, so
%% `application:get_env/1' and `application:get_application/0' return `undefined' in them.
%%
%% A lost term is no crash: the node queues again. If the child exits or fails to start, the next
%% node takes over, and the supervisor sees the exit. The child's `restart' value and the
%% supervisor's intensity then decide as usual whether this node queues again.
-spec child_spec(text(), child()) -> supervisor:child_spec().
child_spec(Name, Child) ->
    child_spec(#{name => Name, child => Child}).

%% @doc Like {@link child_spec/2}, for Elixir's `{:veche, name: :job, child: Scheduler}'. The option
%% `value' replaces the configured value in this election.
-spec child_spec(Options) -> supervisor:child_spec() when
    Options ::
        #{name := text(), child := child(), value => text()}
        | [{name | value, text()} | {child, child()}].
child_spec(Options) when is_list(Options) ->
    child_spec(maps:from_list(Options));
child_spec(#{name := Name, child := Child} = Options) ->
    case maps:keys(maps:without([name, child, value], Options)) of
        [] -> ok;
        Unknown -> error({unknown_options, Unknown})
    end,
    Entry = entry(Name, [Value || #{value := Value} <- [Options]]),
    veche_candidate:child_spec({veche, Name}, Entry, Child).

%% @doc Returns the valid term that this node has, if any. It works in the child's `init'.
-spec term(text()) -> {ok, mandate()} | {error, not_master}.
term(Name) ->
    case veche_registry:lookup(veche_line:word(Name)) of
        {Term, _Keeper, _Holder} -> {ok, Term};
        undefined -> {error, not_master}
    end.

%% @doc Returns whether the master may act. Once false, it stays false; on other nodes it is always
%% false. It sends no message, so it is cheap enough to call before every action.
-spec valid(mandate()) -> boolean().
valid(Term) ->
    veche_term:valid(Term).

%% @doc Returns the fencing token, which is larger than that of every earlier term of the election.
-spec token(mandate()) -> token().
token(Term) ->
    veche_term:token(Term).

%% @doc Ends this node's term and queues again. It does not wait, so the child may call it.
-spec resign(text()) -> ok | {error, not_master}.
resign(Name) ->
    case veche_registry:lookup(veche_line:word(Name)) of
        {Term, Keeper, _Holder} -> veche_keeper:end_term(Keeper, Term);
        undefined -> {error, not_master}
    end.

%% @doc Writes a key unless the term is over. After `unknown' the key may have been written.
-spec put(mandate(), text(), text()) -> ok | {error, deposed | unknown | {refused, binary()}}.
put(Term, Key, Value) ->
    veche_service:put(Term, veche_line:word(Key), veche_line:word(Value)).

%% @doc Returns the first of {@link members/1}. The answer may lag by one TTL; only
%% {@link valid/1} permits acting.
-spec leader(text()) -> {ok, member()} | {error, no_leader | timeout | {refused, binary()}}.
leader(Name) ->
    case members(Name) of
        {ok, [Leader | _]} -> {ok, Leader};
        {ok, []} -> {error, no_leader};
        {error, _} = Error -> Error
    end.

%% @doc Returns the candidates of an election or the members of a group, oldest first. It waits for
%% at most five seconds for a current answer, so without a majority the result is `{error, timeout}'.
-spec members(text()) -> {ok, [member()]} | {error, timeout | {refused, binary()}}.
members(Name) ->
    veche_service:members(name(Name), 5000).

%% @doc Sends the caller `{veche, Name, {members, Members}}' now and after changes. Intermediate
%% states may be skipped.
%%
%% If no majority has confirmed the queue for one TTL, or the application stops, the caller gets an
%% empty list. It gets the present queue when a majority answers again.
-spec subscribe(text()) -> ok.
subscribe(Name) ->
    subscribe(Name, []).

%% @doc Like {@link subscribe/1}. With the option `stale', a queue that is not current is told as
%% `{veche, Name, stale}' rather than as an empty list.
-spec subscribe(text(), [stale]) -> ok.
subscribe(Name, Options) ->
    ok = veche_service:listen(observe, [name(Name)], {Name, wants_stale(Options)}).

%% @doc Undoes {@link subscribe/1}.
-spec unsubscribe(text()) -> ok.
unsubscribe(Name) ->
    veche_service:unlisten(observe, veche_line:word(Name)).

%% @doc Like {@link join/2}, with the configured value.
-spec join(text()) -> ok | {error, already_joined}.
join(Name) ->
    veche_service:listen(join, entry(Name, []), {Name, false}).

%% @doc Makes this node a member of a group while the caller lives. The caller receives
%% `{veche, Name, {joined, Token}}' whenever the node has entered the group. A node can be in a
%% group once, and not if it is a candidate of the same name.
-spec join(text(), text()) -> ok | {error, already_joined}.
join(Name, Value) ->
    veche_service:listen(join, entry(Name, [Value]), {Name, false}).

%% @doc Undoes the caller's {@link join/2}.
-spec leave(text()) -> ok.
leave(Name) ->
    veche_service:unlisten(join, veche_line:word(Name)).

%% @doc Sends the caller `{veche, Key, {value, Value}}' now and after changes. `Value' is
%% `undefined' if the key does not exist. Intermediate states may be skipped. Nothing is sent while no
%% majority answers, and the present value afterwards.
-spec follow(text()) -> ok.
follow(Key) ->
    follow(Key, []).

%% @doc Like {@link follow/1}. With the option `stale', the caller also gets `{veche, Key, stale}' if
%% no majority has confirmed the value for one TTL, or the application stops.
-spec follow(text(), [stale]) -> ok.
follow(Key, Options) ->
    ok = veche_service:listen(follow, [veche_line:word(Key)], {Key, wants_stale(Options)}).

%% @doc Undoes {@link follow/1}.
-spec unfollow(text()) -> ok.
unfollow(Key) ->
    veche_service:unlisten(follow, veche_line:word(Key)).

%% @doc Like {@link ready/1}, with a limit of 15 seconds.
-spec ready() -> ok | {error, Why :: binary()}.
ready() ->
    ready(15000).

%% @doc Returns `ok' if this node can take part in elections, so that an orchestrator may replace the
%% next one. Otherwise `Why' is a sentence, also if the application does not run or `Ms' have passed.
%% An answer may take one TTL. While a steward that has failed is being replaced, `Why' is its last text.
-spec ready(Ms :: non_neg_integer()) -> ok | {error, Why :: binary()}.
ready(Ms) when is_integer(Ms), Ms >= 0, Ms < 1 bsl 32 ->
    veche_health:ready(Ms).

%% @doc Returns the master's child, on this or a connected node, whose term was valid and not ending
%% during the call. If no node says so, it waits up to a second for those that do not answer.
-spec whereis_name(text()) -> pid() | undefined.
whereis_name(Name) ->
    veche_registry:find(veche_line:word(Name)).

%% @doc Sends a message to the master's child. Like `global:send/2', it exits if there is none.
-spec send(text(), term()) -> pid().
send(Name, Message) ->
    case whereis_name(Name) of
        undefined ->
            exit({badarg, {Name, Message}});
        Pid ->
            Pid ! Message,
            Pid
    end.

%% @doc Gives the name to `Pid' for the rest of this node's term, unless a living process has it.
%% Thus a worker below a wrapped supervisor can start as `{via, veche, Name}'.
-spec register_name(text(), pid()) -> yes | no.
register_name(Name, Pid) when node(Pid) =:= node() ->
    case veche_registry:lookup(veche_line:word(Name)) of
        {Term, Keeper, _Holder} -> veche_keeper:name(Keeper, Term, Pid);
        undefined -> no
    end.

%% @doc Undoes {@link register_name/2}.
-spec unregister_name(text()) -> ok.
unregister_name(Name) ->
    case veche_registry:lookup(veche_line:word(Name)) of
        {Term, Keeper, _Holder} ->
            _ = veche_keeper:name(Keeper, Term, undefined),
            ok;
        undefined ->
            ok
    end.

wants_stale([]) -> false;
wants_stale([stale]) -> true;
wants_stale(Options) -> error({unknown_options, Options}).

%% The limits are those of the protocol. Checking them here fails the caller, with its stack.
entry(Name, Value) ->
    [name(Name) | [bounded(value, veche_line:word(V), 0, 65536) || V <- Value]].

name(Name) ->
    bounded(name, veche_line:word(Name), 1, 1024).

bounded(_What, Word, Min, Max) when byte_size(Word) >= Min, byte_size(Word) =< Max ->
    Word;
bounded(What, Word, Min, Max) ->
    error({bad_size, What, #{bytes => byte_size(Word), min => Min, max => Max}}).
