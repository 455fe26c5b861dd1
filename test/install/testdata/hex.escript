#!/usr/bin/env escript
%% Usage: escript hex.escript REBAR3 TARBALLS OUT
%%
%% Makes a Hex repository named local in OUT, with the hex_core that is inside rebar3. It also unpacks
%% each package into OUT/unpacked, which checks its size and checksum.
-mode(compile).

main([Rebar, Tarballs, Out]) ->
    load_hex_core(Rebar, filename:join(Out, "rebar3")),
    Key = public_key:generate_key({rsa, 2048, 65537}),
    Public = {'RSAPublicKey', element(3, Key), element(4, Key)},
    write([Out, "public_key"], public_key:pem_encode([public_key:pem_entry_encode('SubjectPublicKeyInfo', Public)])),
    [publish(filename:join(Tarballs, File), Key, Out) || File <- filelib:wildcard("*.tar", Tarballs)].

load_hex_core(Rebar, Directory) ->
    {ok, Sections} = escript:extract(Rebar, []),
    {ok, _} = zip:extract(proplists:get_value(archive, Sections), [{cwd, Directory}]),
    true = code:add_patha(filename:join(Directory, "rebar/ebin")).

publish(File, Key, Out) ->
    {ok, Tarball} = file:read_file(File),
    {ok, #{metadata := Metadata, contents := Contents} = Package} = r3_hex_tarball:unpack(Tarball, memory),
    #{<<"name">> := Name, <<"version">> := Version, <<"requirements">> := Needs} = Metadata,
    [write([Out, "unpacked", Name, Path], Bytes) || {Path, Bytes} <- Contents],
    Release = (maps:with([inner_checksum, outer_checksum], Package))#{
        version => Version,
        dependencies => [#{package => P, requirement => R} || {P, #{<<"requirement">> := R}} <- maps:to_list(Needs)]
    },
    Entry = r3_hex_registry:encode_package(#{repository => <<"local">>, name => Name, releases => [Release]}),
    write([Out, "packages", Name], zlib:gzip(r3_hex_registry:sign_protobuf(Entry, Key))),
    write([Out, "tarballs", <<Name/binary, "-", Version/binary, ".tar">>], Tarball).

write(Path, Bytes) ->
    ok = filelib:ensure_dir(filename:join(Path)),
    ok = file:write_file(filename:join(Path), Bytes).
