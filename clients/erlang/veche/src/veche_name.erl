%% @private
%% @doc Turns any term into the name of an election.
%%
%% Nodes of different versions meet in one election only if they get the same bytes, so the format must
%% never change. It is written out here, since `io_lib' and `term_to_binary/1' differ between versions of OTP.
-module(veche_name).

-export([key/1, checked/1]).

%% @doc Returns text as it is, and another term in Erlang's syntax after `erlang:'.
-spec key(veche:name()) -> binary().
key(Name) when is_atom(Name); is_binary(Name) ->
    veche_line:word(Name);
key(Name) when is_list(Name) ->
    try
        veche_line:word(Name)
    catch
        error:badarg -> encode(Name)
    end;
key(Name) ->
    encode(Name).

%% @doc Like {@link key/1}, but fails if the steward would refuse the name.
-spec checked(veche:name()) -> binary().
checked(Name) ->
    veche_line:bounded(name, key(Name), 1, 1024).

encode(Name) ->
    iolist_to_binary(["erlang:", write(Name)]).

write(Atom) when is_atom(Atom) ->
    case atom_to_list(Atom) of
        [First | Rest] = Letters when First >= $a, First =< $z ->
            case lists:all(fun is_bare/1, Rest) of
                true -> Letters;
                false -> quote($', atom_to_binary(Atom))
            end;
        _ ->
            quote($', atom_to_binary(Atom))
    end;
write(Integer) when is_integer(Integer) ->
    integer_to_list(Integer);
%% Before OTP 27, 0.0 and -0.0 are the same term.
write(Float) when Float == 0 ->
    "0.0";
write(Float) when is_float(Float) ->
    float_to_list(Float, [short]);
write(Binary) when is_binary(Binary) ->
    ["<<", quote($", Binary), ">>"];
write(Bits) when is_bitstring(Bits) ->
    Size = bit_size(Bits) rem 8,
    <<Bytes:(bit_size(Bits) div 8)/binary, Last:Size>> = Bits,
    ["<<", quote($", Bytes), $,, write(Last), $:, write(Size), ">>"];
write(Tuple) when is_tuple(Tuple) ->
    [${, elements(tuple_to_list(Tuple)), $}];
write(Map) when is_map(Map) ->
    %% Sorted as text, because the order of terms takes 1 and 1.0 for equal.
    Pairs = [iolist_to_binary([write(K), "=>", write(V)]) || {K, V} <- maps:to_list(Map)],
    ["#{", lists:join($,, lists:sort(Pairs)), $}];
write(List) when is_list(List) ->
    case List =/= [] andalso is_ascii(List) of
        true -> quote($", list_to_binary(List));
        false -> [$[, elements(List), $]]
    end;
write(Fun) when is_function(Fun) ->
    %% A closure changes with its module's code, so two versions of a program would each elect a master.
    erlang:fun_info(Fun, type) =:= {type, external} orelse error({bad_name, {anonymous_function, Fun}}),
    [M, F, A] = [write(element(2, erlang:fun_info(Fun, Item))) || Item <- [module, name, arity]],
    ["fun ", M, $:, F, "\\x2F", A];
write(Identifier) ->
    {Kind, Numbers} = identifier(term_to_binary(Identifier)),
    [$#, Kind, $<, write(node(Identifier)), [[$., write(N)] || N <- Numbers], $>].

elements([]) -> [];
elements([Last]) -> write(Last);
elements([Head | Tail]) when is_list(Tail) -> [write(Head), $,, elements(Tail)];
elements([Head | Tail]) -> [write(Head), $|, write(Tail)].

is_bare(C) -> C >= $a andalso C =< $z orelse C >= $@ andalso C =< $Z orelse C >= $0 andalso C =< $9 orelse C =:= $_.

is_ascii([C | Rest]) when is_integer(C), C >= $\s, C =< $~ -> is_ascii(Rest);
is_ascii(Rest) -> Rest =:= [].

quote(Mark, Bytes) ->
    [Mark, escape(Mark, Bytes), Mark].

%% A slash would put the election's keys below those of another election.
escape(Mark, <<C, Rest/binary>>) when C >= $\s, C =< $~, C =/= Mark, C =/= $\\, C =/= $/ ->
    [C | escape(Mark, Rest)];
escape(Mark, <<C/utf8, Rest/binary>>) when C > 16#A0 ->
    [<<C/utf8>> | escape(Mark, Rest)];
escape(Mark, <<C, Rest/binary>>) ->
    ["\\x", binary:encode_hex(<<C>>) | escape(Mark, Rest)];
escape(_Mark, <<>>) ->
    [].

%% The printed form of a pid, port or reference differs from node to node. The numbers that follow the
%% node's name in the external format do not.
identifier(<<131, 88, Rest/binary>>) -> {"Pid", words(after_atom(Rest))};
identifier(<<131, 89, Rest/binary>>) -> {"Port", [0 | words(after_atom(Rest))]};
identifier(<<131, 120, Rest/binary>>) -> {"Port", words(after_atom(Rest))};
identifier(<<131, 90, _Length:16, Rest/binary>>) -> {"Ref", words(after_atom(Rest))}.

after_atom(<<Tag, Size:16, _:Size/binary, Rest/binary>>) when Tag =:= 100; Tag =:= 118 -> Rest;
after_atom(<<Tag, Size, _:Size/binary, Rest/binary>>) when Tag =:= 115; Tag =:= 119 -> Rest.

words(Bytes) -> [N || <<N:32>> <= Bytes].
