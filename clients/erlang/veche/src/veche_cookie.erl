%% @private
%% @doc Derives the voters' secret from Erlang's cookie, and refuses a cookie that could be guessed.
%%
%% Whoever reaches a voter's port can test guesses offline. No message of this module has the cookie or the secret.
-module(veche_cookie).

-export([secret/1, tag/1, check/1, explain/1]).

%% Nodes of different releases must derive the same secret and tag, so these never change.
-define(SALT, <<"veche: the secret of a cookie, version 1">>).
-define(TAG_SALT, <<"veche: the file of tokens, version 1">>).
-define(BITS_MIN, 128).
%% Random text has at least this many different characters, and repeats or counts up no part of this length.
-define(PATTERN, 8).

%% @doc Returns the result of HKDF-Extract with SHA-256, in hexadecimal. The steward expands it into keys.
-spec secret(atom()) -> binary().
secret(Cookie) ->
    string:lowercase(binary:encode_hex(veche_hmac:sha256(?SALT, atom_to_binary(Cookie)))).

%% @doc Returns eight hexadecimal digits that tell the files of unrelated applications apart.
-spec tag(atom()) -> string().
tag(Cookie) ->
    <<First:4/binary, _/binary>> = veche_hmac:sha256(?TAG_SALT, atom_to_binary(Cookie)),
    string:lowercase(binary_to_list(binary:encode_hex(First))).

%% @doc Throws unless the cookie looks like 128 random bits or more. It cannot prove that one is random.
-spec check(atom()) -> ok.
check(Cookie) ->
    case weakness(atom_to_binary(Cookie)) of
        none ->
            ok;
        Why ->
            veche_config:refuse(
                weak_cookie,
                "the cookie ~s, and beyond loopback the voters' secret comes from it. Make a cookie once with "
                "\"openssl rand -hex 32\", and give it to all nodes and all later builds, in RELEASE_COOKIE or with "
                "-setcookie in vm.args. To keep the cookie, set secret_file instead",
                [Why]
            )
    end.

%% @doc Returns a line of the steward in which the advice for a different secret is that for a different cookie.
-spec explain(binary()) -> binary().
explain(Line) ->
    case binary:match(Line, <<"has%20another%20secret">>) of
        nomatch ->
            Line;
        _ ->
            Advice =
                "has another secret, and this node's comes from its cookie: give all nodes the same cookie, and keep "
                "it across builds, as with RELEASE_COOKIE",
            Pattern = "has%20another%20secret(:%20give[^ ]*?change%20it)?",
            re:replace(Line, Pattern, string:replace(Advice, " ", "%20", all), [global, {return, binary}])
    end.

-spec weakness(binary()) -> string() | none.
weakness(Text) ->
    Template = "\\$\\{\\w{3,}(:?-[^}]*)?\\}|^\\$\\w+\\z|\\{\\{ *\\w+ *\\}\\}|<%=.*%>|%\\w{3,}%\\z",
    Tests = [
        {matches(Text, Template), "has a variable that was not expanded"},
        {matches(Text, "(?i)cookie|secret|change.?me|password|example"), "is that of a template"},
        {matches(Text, "^[A-Z]{20}\\z"), "is of the kind that Erlang generates, which can be guessed"},
        {bits(Text) < ?BITS_MIN, "is too short"},
        {not is_encoded(Text) orelse has_pattern(Text), "does not look random"}
    ],
    hd([Why || {true, Why} <- Tests] ++ [none]).

-spec bits(binary()) -> non_neg_integer().
bits(Text) ->
    Length = byte_size(binary:replace(Text, [<<"=">>, <<"-">>], <<>>, [global])),
    case {matches(Text, "^[0-9]*\\z"), is_hexadecimal(Text), matches(Text, "[a-z]") andalso matches(Text, "[A-Z]")} of
        {true, _, _} -> 3 * Length;
        {_, true, _} -> 4 * Length;
        {_, _, false} -> 5 * Length;
        {_, _, true} -> 6 * Length
    end.

%% mix release writes base32. In other random text, the kind of character changes much more often than in words.
-spec is_encoded(binary()) -> boolean().
is_encoded(Text) ->
    Kinds = [kind(C) || <<C>> <= Text, not lists:member(C, "-_. ")],
    is_hexadecimal(Text) orelse matches(Text, "^(?=.*[2-7=])[A-Z2-7]+=*\\z") orelse 4 * changes(Kinds) >= length(Kinds).

-spec is_hexadecimal(binary()) -> boolean().
is_hexadecimal(Text) -> matches(Text, "^[[:xdigit:]-]+\\z").

-spec kind(byte()) -> digit | small | capital | sign.
kind(C) when C >= $0, C =< $9 -> digit;
kind(C) when C >= $a, C =< $z -> small;
kind(C) when C >= $A, C =< $Z -> capital;
kind(_) -> sign.

-spec changes([atom()]) -> non_neg_integer().
changes([A, B | Rest]) when A =/= B -> 1 + changes([B | Rest]);
changes([_ | Rest]) -> changes(Rest);
changes([]) -> 0.

%% Only the beginning counts, since a long random text would at last have a pattern too.
-spec has_pattern(binary()) -> boolean().
has_pattern(Whole) ->
    Text = binary:part(Whole, 0, min(byte_size(Whole), ?BITS_MIN div 4)),
    Parts = [binary:bin_to_list(Text, At, ?PATTERN) || At <- lists:seq(0, max(-1, byte_size(Text) - ?PATTERN))],
    length(lists:usort(binary_to_list(Text))) < ?PATTERN orelse
        length(lists:usort(Parts)) < length(Parts) orelse
        lists:any(fun([First | _] = Part) -> Part =:= lists:seq(First, First + ?PATTERN - 1) end, Parts).

-spec matches(binary(), string()) -> boolean().
matches(Text, Pattern) -> re:run(Text, Pattern, [{capture, none}]) =:= match.
