%% @private
%% @doc HMAC with SHA-256, as in RFC 2104 and FIPS 180-4. It runs once, when the application starts.
%%
%% OTP's application crypto would make every release depend on OpenSSL, and a release does not boot on a machine
%% whose OpenSSL is missing or older than that of its build.
-module(veche_hmac).

-export([sha256/2]).

-define(BLOCK_BYTES, 64).
-define(MASK, 16#ffffffff).
-define(INITIAL, [
    16#6a09e667, 16#bb67ae85, 16#3c6ef372, 16#a54ff53a, 16#510e527f, 16#9b05688c, 16#1f83d9ab, 16#5be0cd19
]).
-define(ROUNDS, [
    16#428a2f98, 16#71374491, 16#b5c0fbcf, 16#e9b5dba5, 16#3956c25b, 16#59f111f1, 16#923f82a4, 16#ab1c5ed5,
    16#d807aa98, 16#12835b01, 16#243185be, 16#550c7dc3, 16#72be5d74, 16#80deb1fe, 16#9bdc06a7, 16#c19bf174,
    16#e49b69c1, 16#efbe4786, 16#0fc19dc6, 16#240ca1cc, 16#2de92c6f, 16#4a7484aa, 16#5cb0a9dc, 16#76f988da,
    16#983e5152, 16#a831c66d, 16#b00327c8, 16#bf597fc7, 16#c6e00bf3, 16#d5a79147, 16#06ca6351, 16#14292967,
    16#27b70a85, 16#2e1b2138, 16#4d2c6dfc, 16#53380d13, 16#650a7354, 16#766a0abb, 16#81c2c92e, 16#92722c85,
    16#a2bfe8a1, 16#a81a664b, 16#c24b8b70, 16#c76c51a3, 16#d192e819, 16#d6990624, 16#f40e3585, 16#106aa070,
    16#19a4c116, 16#1e376c08, 16#2748774c, 16#34b0bcb5, 16#391c0cb3, 16#4ed8aa4a, 16#5b9cca4f, 16#682e6ff3,
    16#748f82ee, 16#78a5636f, 16#84c87814, 16#8cc70208, 16#90befffa, 16#a4506ceb, 16#bef9a3f7, 16#c67178f2
]).

-type word() :: 0..16#ffffffff.

%% @doc Takes a key of at most 64 bytes.
-spec sha256(Key :: binary(), Text :: binary()) -> binary().
sha256(Key, Text) when byte_size(Key) =< ?BLOCK_BYTES ->
    Padded = <<Key/binary, 0:(8 * (?BLOCK_BYTES - byte_size(Key)))>>,
    [Inner, Outer] = [<<<<(Byte bxor Pad)>> || <<Byte>> <= Padded>> || Pad <- [16#36, 16#5c]],
    digest(<<Outer/binary, (digest(<<Inner/binary, Text/binary>>))/binary>>).

-spec digest(binary()) -> binary().
digest(Text) ->
    Zeros = (55 - byte_size(Text)) band (?BLOCK_BYTES - 1),
    Padded = <<Text/binary, 16#80, 0:(8 * Zeros), (bit_size(Text)):64>>,
    State = lists:foldl(fun compress/2, ?INITIAL, [Block || <<Block:?BLOCK_BYTES/binary>> <= Padded]),
    <<<<Word:32>> || Word <- State>>.

-spec compress(binary(), [word()]) -> [word()].
compress(Block, State) ->
    Schedule = schedule(lists:reverse([Word || <<Word:32>> <= Block])),
    Mixed = lists:foldl(fun step/2, State, lists:zip(?ROUNDS, Schedule)),
    lists:zipwith(fun(A, B) -> (A + B) band ?MASK end, State, Mixed).

%% The argument has the latest word first.
-spec schedule([word()]) -> [word()].
schedule(Words) when length(Words) =:= 64 ->
    lists:reverse(Words);
schedule(Words) ->
    [W2, W7, W15, W16] = [lists:nth(Back, Words) || Back <- [2, 7, 15, 16]],
    S0 = rotate(W15, 7) bxor rotate(W15, 18) bxor (W15 bsr 3),
    S1 = rotate(W2, 17) bxor rotate(W2, 19) bxor (W2 bsr 10),
    schedule([(W16 + S0 + W7 + S1) band ?MASK | Words]).

-spec step({word(), word()}, [word()]) -> [word()].
step({K, W}, [A, B, C, D, E, F, G, H]) ->
    T1 = H + (rotate(E, 6) bxor rotate(E, 11) bxor rotate(E, 25)) + ((E band F) bxor (bnot E band G)) + K + W,
    T2 = (rotate(A, 2) bxor rotate(A, 13) bxor rotate(A, 22)) + ((A band B) bxor (A band C) bxor (B band C)),
    [(T1 + T2) band ?MASK, A, B, C, (D + T1) band ?MASK, E, F, G].

-spec rotate(word(), 1..31) -> word().
rotate(Word, N) -> (Word bsr N) bor ((Word bsl (32 - N)) band ?MASK).
