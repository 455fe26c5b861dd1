#!/usr/bin/env escript
%% Usage: escript src/build_docs.escript DOC
%%
%% Writes DOC/chunks/veche.chunk, from which h :veche.call shows the documentation in iex. mix runs this
%% script in the application's directory. Some distributions ship edoc apart; without it, the script does nothing.
-mode(compile).

-spec main([string()]) -> ok.
main([Directory]) ->
    Options = [{dir, Directory}, {doclet, edoc_doclet_chunks}, {layout, edoc_layout_chunks}, {preprocess, true}],
    case code:ensure_loaded(edoc) of
        {module, edoc} -> edoc:files(["src/veche.erl"], Options);
        {error, _} -> ok
    end.
