%% @private
%% @doc The lines of `veche elect --stdio': percent-encoded words.
-module(veche_line).

-export([word/1, bounded/4, encode/1, decode/1, number/1]).

-export_type([word/0]).

-type word() :: binary() | atom() | integer().

%% @doc Returns the bytes of a name or value: a binary as it is, all else in UTF-8.
-spec word(veche:text()) -> binary().
word(Text) when is_binary(Text) ->
    Text;
word(Text) when is_atom(Text) ->
    atom_to_binary(Text);
word(Text) ->
    case unicode:characters_to_binary(Text) of
        Word when is_binary(Word) -> Word;
        _ -> error(badarg, [Text])
    end.

%% @doc Returns a word if its size is within the protocol's limits. Otherwise it fails the caller, with its stack.
-spec bounded(atom(), binary(), non_neg_integer(), pos_integer()) -> binary().
bounded(_What, Word, Min, Max) when byte_size(Word) >= Min, byte_size(Word) =< Max ->
    Word;
bounded(What, Word, Min, Max) ->
    error({bad_size, What, #{bytes => byte_size(Word), min => Min, max => Max}}).

%% @doc Returns a line with its newline.
-spec encode([word()]) -> iolist().
encode(Words) ->
    [lists:join($\s, [escape(W) || W <- Words]), $\n].

%% @doc Returns the words of a line without its newline, and none if it is malformed.
-spec decode(binary()) -> [binary()].
decode(Line) ->
    try
        [unescape(W) || W <- binary:split(Line, <<" ">>, [global, trim_all])]
    catch
        error:_ -> []
    end.

%% @doc Returns the value of a decimal word, and -1 for other words.
-spec number(binary()) -> integer().
number(Word) ->
    try
        binary_to_integer(Word)
    catch
        error:badarg -> -1
    end.

escape(Word) when is_integer(Word) -> integer_to_binary(Word);
escape(Word) when is_atom(Word) -> atom_to_binary(Word);
escape(<<>>) -> <<"%">>;
escape(Word) -> escape(Word, <<>>).

escape(<<C, Rest/binary>>, Acc) when C > $\s, C =< $~, C =/= $% ->
    escape(Rest, <<Acc/binary, C>>);
escape(<<High:4, Low:4, Rest/binary>>, Acc) ->
    escape(Rest, <<Acc/binary, $%, (digit(High)), (digit(Low))>>);
escape(<<>>, Acc) ->
    Acc.

digit(N) when N < 10 -> $0 + N;
digit(N) -> $A + N - 10.

unescape(<<"%">>) -> <<>>;
unescape(Word) -> unescape(Word, <<>>).

unescape(<<$%, Hex:2/binary, Rest/binary>>, Acc) ->
    unescape(Rest, <<Acc/binary, (binary:decode_hex(Hex))/binary>>);
unescape(<<C, Rest/binary>>, Acc) when C =/= $% ->
    unescape(Rest, <<Acc/binary, C>>);
unescape(<<>>, Acc) ->
    Acc.
