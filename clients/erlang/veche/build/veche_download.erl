%% Downloads the program of a release. Only src/build_program.escript loads this module. It is no part
%% of the application, which downloads nothing.
-module(veche_download).

-export([program/2]).

%% An attempt ends if the server is silent for this long. All attempts end at the latest after the second time.
-define(SILENCE_MS, 30_000).
-define(TOTAL_MS, 900_000).
%% A program takes about a fifth of this when it is unpacked.
-define(BYTES_MAX, 256_000_000).
-define(REDIRECTS_MAX, 5).
%% The pauses before the second and the third attempt.
-define(PAUSES_MS, [1_000, 4_000]).

%% With `unreachable', nothing of the file has arrived. With `damaged', something else than the program has.
-type failure() :: {unreachable | damaged, Why :: unicode:chardata()}.

%% Returns the program, if the gzip file at Url has one with that SHA-256. It writes no file.
-spec program(string(), string()) -> {ok, binary()} | failure().
program(Url, Sha256) ->
    repeat(Url, Sha256, erlang:monotonic_time(millisecond) + ?TOTAL_MS, ?PAUSES_MS).

-spec repeat(string(), string(), integer(), [pos_integer()]) -> {ok, binary()} | failure().
repeat(Url, Sha256, Deadline, Pauses) ->
    Result = attempt(Url, Sha256, Deadline),
    case {Result, Pauses, erlang:monotonic_time(millisecond) < Deadline} of
        {{Failure, Why}, [Pause | Later], true} when Failure =/= ok ->
            io:format(standard_error, "Trying again in ~s, because ~ts.~n", [seconds(Pause), Why]),
            timer:sleep(Pause),
            repeat(Url, Sha256, Deadline, Later);
        _ ->
            Result
    end.

-spec attempt(string(), string(), integer()) -> {ok, binary()} | failure().
attempt(Url, Sha256, Deadline) ->
    try
        lists:foreach(fun start/1, [crypto, ssl, inets]),
        Program = gunzip(fetch(Url, ?REDIRECTS_MAX, Deadline)),
        case string:lowercase(binary_to_list(binary:encode_hex(crypto:hash(sha256, Program)))) of
            Sha256 -> {ok, Program};
            Other -> {damaged, ["its program has the SHA-256 ", Other, ", but the release has ", Sha256]}
        end
    catch
        throw:{_Kind, _Why} = Failure -> Failure
    end.

-spec start(atom()) -> ok.
start(Application) ->
    case application:ensure_all_started(Application) of
        {ok, _} -> ok;
        {error, _} -> throw({unreachable, ["this Erlang lacks the application ", atom_to_list(Application)]})
    end.

%% Redirects are followed here, because each host may need another proxy.
-spec fetch(string(), integer(), integer()) -> iodata().
fetch(_Url, Redirects, _Deadline) when Redirects < 0 ->
    throw({unreachable, "it redirects too often"});
fetch(Url, Redirects, Deadline) ->
    #{scheme := Scheme, host := Host} = parse("the address", Url, ["http", "https"]),
    {Via, Proxy, Login} = proxy(Scheme, Host),
    Profile = list_to_atom("veche_" ++ integer_to_list(erlang:unique_integer([positive]))),
    {ok, _} = inets:start(httpc, [{profile, Profile}]),
    ok = httpc:set_options(Proxy, Profile),
    Options = [{autoredirect, false} | Login] ++ [{ssl, tls()} || Scheme =:= "https"],
    Stream = [{sync, false}, {stream, self}],
    try answer(httpc:request(get, {Url, [{"user-agent", "veche"}]}, Options, Stream, Profile)) of
        {body, Id} -> body(Id, [], 0, Deadline);
        {redirect, Location} -> fetch(uri_string:resolve(Location, Url), Redirects - 1, Deadline);
        {error, Why} -> throw({unreachable, [Why, Via]})
    after
        inets:stop(httpc, Profile) % so that an abandoned download does not go on
    end.

-spec answer({ok, reference()} | {error, term()}) ->
    {body, reference()} | {redirect, string()} | {error, unicode:chardata()}.
answer({error, Reason}) ->
    {error, explain(Reason)};
answer({ok, Id}) ->
    receive
        {http, {Id, stream_start, _Headers}} ->
            {body, Id};
        {http, {Id, {error, _} = Error}} ->
            answer(Error);
        {http, {Id, {{_, Status, Phrase}, Headers, _Body}}} ->
            case lists:keyfind("location", 1, Headers) of
                {_, Location} when Status div 100 =:= 3 -> {redirect, Location};
                _ -> {error, ["the answer is ", integer_to_list(Status), " ", Phrase]}
            end
    after ?SILENCE_MS -> {error, ["there is no answer within ", seconds(?SILENCE_MS)]}
    end.

-spec body(reference(), iodata(), non_neg_integer(), integer()) -> iodata().
body(Id, Bytes, Size, Deadline) ->
    Broken = fun(Why) -> {damaged, ["the download has ended after ", integer_to_list(Size), " bytes, since ", Why]} end,
    Size =< ?BYTES_MAX orelse throw(Broken("no program is so large")),
    erlang:monotonic_time(millisecond) < Deadline orelse throw(Broken(["it took more than ", seconds(?TOTAL_MS)])),
    receive
        {http, {Id, stream, More}} -> body(Id, [Bytes, More], Size + byte_size(More), Deadline);
        {http, {Id, stream_end, _Headers}} -> Bytes;
        {http, {Id, {error, Reason}}} -> throw(Broken(explain(Reason)))
    after ?SILENCE_MS -> throw(Broken(["nothing has come for ", seconds(?SILENCE_MS)]))
    end.

-spec gunzip(iodata()) -> binary().
gunzip(Bytes) ->
    Z = zlib:open(),
    ok = zlib:inflateInit(Z, 16 + 15), % gzip, with the largest window
    try
        Program = inflate(Z, zlib:safeInflate(Z, Bytes), <<>>),
        ok = zlib:inflateEnd(Z),
        Program
    catch
        error:_ -> throw({damaged, "it is no whole gzip file"})
    end.

-spec inflate(zlib:zstream(), tuple(), binary()) -> binary().
inflate(_Z, _Result, Done) when byte_size(Done) > ?BYTES_MAX ->
    throw({damaged, "no program is so large"});
inflate(Z, {continue, More}, Done) ->
    inflate(Z, zlib:safeInflate(Z, []), <<Done/binary, (iolist_to_binary(More))/binary>>);
inflate(_Z, {finished, More}, Done) ->
    iolist_to_binary([Done, More]).

%% Returns a phrase for messages, the settings of httpc, and those of the request.
-spec proxy(string(), string()) -> {unicode:chardata(), list(), list()}.
proxy(Scheme, Host) ->
    Names = [Scheme ++ "_proxy", string:uppercase(Scheme) ++ "_PROXY", "all_proxy", "ALL_PROXY"],
    case {variable(Names), is_exempt(string:lowercase(Host))} of
        {{Name, Value}, false} ->
            Address = parse(Name, re:replace(Value, "^(?!\\w+://)", "http://", [unicode, {return, list}]), ["http"]),
            Server = {{maps:get(host, Address), maps:get(port, Address, 80)}, []},
            Key = maps:get(Scheme, #{"http" => proxy, "https" => https_proxy}),
            {[", with the proxy in ", Name], [{Key, Server}], login(Address)};
        _ ->
            {"", [], []}
    end.

-spec login(uri_string:uri_map()) -> [{proxy_auth, {string(), string()}}].
login(#{userinfo := Info}) ->
    [User, Password | _] = [uri_string:percent_decode(Part) || Part <- string:split(Info, ":")] ++ [""],
    [{proxy_auth, {User, Password}}];
login(#{}) ->
    [].

%% An entry of no_proxy stands for a host and the hosts below it.
-spec is_exempt(string()) -> boolean().
is_exempt(Host) ->
    case variable(["no_proxy", "NO_PROXY"]) of
        none ->
            false;
        {_, List} ->
            Covers = fun(E) -> E =:= "*" orelse lists:suffix("." ++ string:trim(E, leading, "*."), "." ++ Host) end,
            lists:any(Covers, string:lexemes(string:lowercase(List), ", "))
    end.

-spec tls() -> list().
tls() ->
    Authorities =
        case variable(["HEX_CACERTS_PATH", "SSL_CERT_FILE"]) of
            {Name, File} ->
                filelib:is_regular(File) orelse throw({unreachable, [Name, " names no file"]}),
                {cacertfile, File};
            none ->
                try
                    {cacerts, public_key:cacerts_get()}
                catch
                    error:_ -> throw({unreachable, "this system has no certificates; install ca-certificates"})
                end
        end,
    Wildcards = [{match_fun, public_key:pkix_verify_hostname_match_fun(https)}],
    [{verify, verify_peer}, Authorities, {customize_hostname_check, Wildcards}, {log_level, none}].

%% Returns the first of some variables that has a value.
-spec variable([string()]) -> {string(), string()} | none.
variable(Names) ->
    hd([{Name, Value} || Name <- Names, Value <- [os:getenv(Name, "")], Value =/= ""] ++ [none]).

%% The message leaves the address out, since it may have a password.
-spec parse(string(), term(), [string()]) -> uri_string:uri_map().
parse(What, Url, Schemes) ->
    Refusal = {unreachable, [What, " is no URL that begins with ", lists:join(" or ", [S ++ "://" || S <- Schemes])]},
    case is_list(Url) andalso uri_string:parse(Url) of
        #{scheme := Scheme, host := [_ | _]} = Address ->
            lists:member(Scheme, Schemes) orelse throw(Refusal),
            maps:filter(fun(_, Value) -> Value =/= undefined end, Address);
        _ ->
            throw(Refusal)
    end.

-spec explain(term()) -> unicode:chardata().
explain({failed_connect, Details}) ->
    explain(element(tuple_size(lists:last(Details)), lists:last(Details)));
explain({tls_alert, {unknown_ca, _Text}}) ->
    "TLS has failed with unknown_ca; HEX_CACERTS_PATH can name a file with other authorities";
explain({tls_alert, {_Alert, Text}}) ->
    ["TLS has failed: ", lists:join(" ", string:lexemes(Text, " \n"))];
explain({could_not_establish_ssl_tunnel, {_, Status, Phrase}}) ->
    ["the answer is ", integer_to_list(Status), " ", Phrase];
explain(Reason) when Reason =:= socket_closed_remotely; Reason =:= {shutdown, server_closed} ->
    "the server has closed the connection";
explain(Reason) when Reason =:= econnrefused; Reason =:= nxdomain; Reason =:= enetunreach; Reason =:= ehostunreach ->
    ["the connection has failed: ", inet:format_error(Reason)];
explain(Reason) ->
    io_lib:format("the connection has failed: ~0P", [Reason, 12]).

-spec seconds(pos_integer()) -> string().
seconds(Ms) ->
    integer_to_list(Ms div 1000) ++ " s".
