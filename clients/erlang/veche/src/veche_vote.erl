%% @private
%% @doc Reads what an earlier voter has left in a data directory. It changes nothing there.
-module(veche_vote).

-export([is_of/2, has_address/1]).

%% @doc Returns whether the directory is that of the named voter. Nodes of one machine may have the same `data_dir',
%% so it is not enough that it has a voter's files. The format is that of wal/identity.go.
-spec is_of(Name :: binary(), file:filename_all()) -> boolean().
is_of(Name, Directory) ->
    case file:read_file(filename:join(Directory, "identity")) of
        {ok, <<"veche/id", _:32/binary, Size:16/little, _:16, Owner:Size/binary, _/binary>>} -> Owner =:= Name;
        _ -> false
    end.

%% @doc Returns whether the steward finds its own address there. Those of earlier releases have not stored it.
-spec has_address(file:filename_all()) -> boolean().
has_address(Directory) ->
    filelib:is_regular(filename:join(Directory, "address")).
