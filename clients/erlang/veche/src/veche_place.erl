%% @private
%% @doc Tells the keys of sets from other names, and finds the shard of each.
%%
%% A node knows the sets that it has run, and those that connected nodes have announced. It never forgets one, so that
%% a name keeps its meaning.
-module(veche_place).

-export([indexes/0, index/1, shard/2, shards/1, locate/1, learn/2, known/0, traits/1]).

-export_type([t/0, index/0, traits/0]).

%% All releases must agree on this number, on the hash, and on the names of the shards.
-define(SHARDS, 32).

-type index() :: 1..32.
%% The election of a key's shard, and the key.
-type t() :: {binary(), term()}.
%% `shared' says that another node has announced the set.
-type traits() :: #{on_demand => true, shared => true}.

-spec indexes() -> [index()].
indexes() -> lists:seq(1, ?SHARDS).

-spec index(Key :: term()) -> index().
index(Key) -> 1 + erlang:phash2(Key, ?SHARDS).

%% @doc Returns the name of a shard's election.
-spec shard(atom(), index()) -> binary().
shard(Set, N) -> <<(atom_to_binary(Set))/binary, ".shard.", (integer_to_binary(N))/binary>>.

-spec shards(atom()) -> [binary()].
shards(Set) -> [shard(Set, N) || N <- indexes()].

-spec locate(veche:name()) -> t() | none.
locate({Set, Key}) when is_atom(Set) ->
    case traits(Set) of
        none -> none;
        #{} -> {shard(Set, index(Key)), Key}
    end;
locate(_Name) ->
    none.

-spec traits(atom()) -> traits() | none.
traits(Set) -> persistent_term:get({?MODULE, Set}, none).

-spec learn(atom(), traits()) -> ok.
learn(Set, Traits) -> persistent_term:put({?MODULE, Set}, maps:merge(persistent_term:get({?MODULE, Set}, #{}), Traits)).

-spec known() -> [{atom(), traits()}].
known() -> [{Set, Traits} || {{?MODULE, Set}, Traits} <- persistent_term:get()].
