%% @private
%% @doc Keeps the clusters of one release, such as those of blue and green node names, to one master. These are pure
%% rules. `veche_directory' runs them, and carries their messages in order.
%%
%% A <em>rival</em> is a connected node of this release in another cluster. An elected candidate tells its rivals of
%% its <em>claim</em>. It begins once all have noted that, and none has a term or a claim with a larger token. A rival
%% that began before it noted the claim has said so first. One that has noted a larger claim does not begin. So only
%% nodes that did not hear each other can both be masters, and one of them ends its term when they do.
-module(veche_rivals).

-export([new/2, handle/2]).

-export_type([t/0, stance/0, event/0, message/0, effect/0]).

%% For how many beats a job's claim waits after a term with a larger token. That cluster's next candidate claims in
%% this time, so that its hand-overs let no token fall. A lock does not wait, since it could starve.
-define(YIELD_BEATS, 4).

-type stance() :: {claim | term, veche:token(), job | lock} | none.
%% Nodes of other versions read these messages, so their forms must stay. Unknown ones are ignored.
-type message() :: {all, #{binary() => stance()}} | {one, binary(), stance()} | {noted, binary(), veche:token()} | beat.
-type event() ::
    {all, #{binary() => stance()}}
    | {one, binary(), stance()}
    | {meet, node(), HasNodes :: boolean(), Patience :: pos_integer()}
    | {part, node()}
    | {heard, node(), message()}
    | beat.
-type effect() :: {send, node(), message()} | {admitted | {deferred | superseded, node()}, binary(), veche:token()}.

-record(own, {
    stance :: stance(),
    noted = #{} :: #{node() => []},
    %% Whether a rival's term has been reported.
    reported = false :: boolean(),
    %% The beat before which the claim is not admitted.
    earliest = 0 :: non_neg_integer()
}).

-record(rival, {
    stances = unknown :: #{binary() => stance()} | unknown,
    %% Without the setting nodes, it gives way to no other master.
    has_nodes :: boolean(),
    %% It is ignored once it has been silent for so many beats, which outlast the term of a frozen node.
    patience :: pos_integer(),
    heard :: non_neg_integer()
}).

-record(rivals, {
    node :: node(),
    has_nodes :: boolean(),
    beats = 0 :: non_neg_integer(),
    own = #{} :: #{binary() => #own{}},
    others = #{} :: #{node() => #rival{}}
}).

-opaque t() :: #rivals{}.

-spec new(node(), HasNodes :: boolean()) -> t().
new(Node, HasNodes) -> #rivals{node = Node, has_nodes = HasNodes}.

%% @doc Returns what is to be done, in order. The events `all' and `one' tell this node's stances.
-spec handle(event(), t()) -> {[effect()], t()}.
handle({all, Stances} = All, R) ->
    settle_all(broadcast(All, R), R#rivals{own = maps:map(fun(_, Stance) -> #own{stance = Stance} end, Stances)});
handle({one, Key, Stance} = One, #rivals{own = Own} = R) ->
    case Own of
        #{Key := #own{stance = Stance}} -> {[], R};
        #{} when Stance =:= none -> {broadcast(One, R), R#rivals{own = maps:remove(Key, Own)}};
        #{} -> settle([Key], broadcast(One, R), store(Key, #own{stance = Stance}, R))
    end;
handle({meet, Node, HasNodes, Patience}, #rivals{others = Others} = R) ->
    New = #rival{has_nodes = HasNodes, patience = Patience, heard = R#rivals.beats},
    Stances = maps:map(fun(_, #own{stance = Stance}) -> Stance end, R#rivals.own),
    {[{send, Node, {all, Stances}}], R#rivals{others = maps:merge(#{Node => New}, Others)}};
handle({part, Node}, #rivals{others = Others} = R) when is_map_key(Node, Others) ->
    Own = maps:map(fun(_, O) -> O#own{noted = maps:remove(Node, O#own.noted)} end, R#rivals.own),
    settle_all([], R#rivals{own = Own, others = maps:remove(Node, Others)});
handle({heard, Node, Message}, #rivals{others = Others} = R) when is_map_key(Node, Others) ->
    #{Node := Rival} = Others,
    Heard = Rival#rival{heard = R#rivals.beats, stances = learn(Message, Rival#rival.stances)},
    answer(Node, Message, R#rivals{others = Others#{Node := Heard}});
handle(beat, #rivals{others = Others} = R) when map_size(Others) > 0 ->
    settle_all([], R#rivals{beats = R#rivals.beats + 1});
handle(_OfNoRival, R) ->
    {[], R}.

-spec learn(message(), Stances) -> Stances when Stances :: #{binary() => stance()} | unknown.
learn({all, Stances}, _Earlier) -> Stances;
learn({one, Key, none}, #{} = Stances) -> maps:remove(Key, Stances);
learn({one, Key, Stance}, #{} = Stances) -> Stances#{Key => Stance};
learn(_Message, Stances) -> Stances.

-spec answer(node(), message(), t()) -> {[effect()], t()}.
answer(Node, {all, Stances}, R) ->
    settle_all([{send, Node, {noted, Key, Token}} || {Key, {claim, Token, _}} <- maps:to_list(Stances)], R);
answer(Node, {one, Key, Stance}, R) ->
    settle([Key], [{send, Node, {noted, Key, Token}} || {claim, Token, _} <- [Stance]], R);
answer(Node, {noted, Key, Token}, R) ->
    case R#rivals.own of
        #{Key := #own{stance = {claim, Token, _}, noted = Noted} = O} ->
            settle([Key], [], store(Key, O#own{noted = Noted#{Node => []}}, R));
        #{} ->
            {[], R}
    end;
answer(_Node, _Message, R) ->
    {[], R}.

-spec settle_all([effect()], t()) -> {[effect()], t()}.
settle_all(Earlier, R) -> settle(maps:keys(R#rivals.own), Earlier, R).

-spec settle([binary()], [effect()], t()) -> {[effect()], t()}.
settle(Keys, Earlier, #rivals{own = Own, beats = Now} = R) ->
    Live = [Pair || {_, #rival{heard = At, patience = For}} = Pair <- maps:to_list(R#rivals.others), Now < At + For],
    Decide = fun({Key, O}, Acc) -> decide(Key, O, Live, Acc) end,
    {Effects, Settled} = lists:mapfoldl(Decide, R, maps:to_list(maps:with(Keys, Own))),
    {lists:append([Earlier | Effects]), Settled}.

-spec decide(binary(), #own{}, Live :: [{node(), #rival{}}], t()) -> {[effect()], t()}.
decide(Key, #own{stance = {claim, Token, Kind}} = O, Live, #rivals{beats = Now} = R) ->
    Masters = having(term, Key, Live),
    Larger = fun(Holders) -> [H || H <- Holders, H > {Token, R#rivals.node}] end,
    Awaited = [N || {N, #rival{stances = S}} <- Live, S =:= unknown orelse not is_map_key(N, O#own.noted)],
    case Masters ++ Larger(having(claim, Key, Live)) ++ Awaited of
        [] when Now >= O#own.earliest; Live =:= [] ->
            Term = {term, Token, Kind},
            {broadcast({one, Key, Term}, R) ++ [{admitted, Key, Token}], store(Key, #own{stance = Term}, R)};
        _ ->
            Earliest = lists:max([O#own.earliest | [Now + ?YIELD_BEATS || Kind =:= job, Larger(Masters) =/= []]]),
            report(deferred, Masters, {Key, O#own{earliest = Earliest}}, R)
    end;
decide(Key, #own{stance = {term, Token, _}} = O, Live, #rivals{has_nodes = true} = R) ->
    Firm = [N || {N, #rival{has_nodes = false}} <- Live],
    Winners = [M || {_, N} = M <- having(term, Key, Live), M > {Token, R#rivals.node} orelse lists:member(N, Firm)],
    report(superseded, Winners, {Key, O}, R);
decide(_Key, _Own, _Live, R) ->
    {[], R}.

-spec having(claim | term, binary(), [{node(), #rival{}}]) -> [{veche:token(), node()}].
having(Phase, Key, Live) ->
    [{Token, Node} || {Node, #rival{stances = #{Key := {P, Token, _}}}} <- Live, P =:= Phase].

-spec report(deferred | superseded, [{veche:token(), node()}], {binary(), #own{}}, t()) -> {[effect()], t()}.
report(Verdict, [{_, Node} | _], {Key, #own{stance = {_, Token, _}, reported = false} = O}, R) ->
    {[{{Verdict, Node}, Key, Token}], store(Key, O#own{reported = true}, R)};
report(_Verdict, _Masters, {Key, O}, R) ->
    {[], store(Key, O, R)}.

-spec store(binary(), #own{}, t()) -> t().
store(Key, O, R) -> R#rivals{own = (R#rivals.own)#{Key => O}}.

-spec broadcast(message(), t()) -> [effect()].
broadcast(Message, R) -> [{send, Node, Message} || Node <- maps:keys(R#rivals.others)].
