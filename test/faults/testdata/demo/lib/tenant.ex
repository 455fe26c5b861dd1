defmodule Demo.Tenant do
  @moduledoc """
  A singleton of the set tenants, whose state is the token and time of its last end. It notes its start, each call and
  its end in the file TENANTS, through Demo.Repo, and now and then that it runs.
  Some requests make it call another tenant, and every tenth tenant does so after its save.
  If TABLE names a file, that has the keys.

  Two other kinds keep their state and their notes in the same way. A session is the child of a set with on_demand, and
  stops soon after its first cast. The visitor is a plain singleton that keeps calling tenants. All three get casts.
  """
  use GenServer

  def children do
    keys = for file <- List.wrap(System.get_env("TABLE")), do: {:keys, fn -> numbers(String.split(File.read!(file))) end}

    [
      Demo.Repo,
      {Registry, keys: :unique, name: Demo.Tenants},
      {:veche, name: :visitor, child: Supervisor.child_spec({__MODULE__, "visitor"}, shutdown: 20_000)},
      {:veche, set: :sessions, child: &{__MODULE__, &1}, on_demand: true},
      {:veche, [set: :tenants, child: &{__MODULE__, &1}] ++ keys},
      Supervisor.child_spec({Task, &connect/0}, id: :connect),
      Supervisor.child_spec({Task, &call/0}, id: :call)
    ] ++ for(key <- cast_keys(), do: Supervisor.child_spec({Task, fn -> cast(key) end}, id: {:cast, key}))
  end

  # This stands for dns_cluster.
  defp connect do
    for name <- String.split(System.fetch_env!("NODES"), ","), do: Node.connect(String.to_atom(name))
    Process.sleep(1000)
    connect()
  end

  # A call may fail, but no two have the same id.
  defp call do
    id = "#{node()}/#{Demo.Job.now()}"
    request = Enum.random([id, id, id, {:relay, id}])
    spawn(fn -> :veche.call({:tenants, :rand.uniform(count() - 100)}, request, 30_000) end)
    Process.sleep(50)
    call()
  end

  # These tenants are not removed, and relay no call, whose failure would crash them.
  defp cast_keys, do: ["visitor"] ++ Enum.flat_map(1..6, &["session-#{&1}", count() - 30 - &1])

  # The id of a cast is its sender, and a number that grows.
  defp cast(key) do
    id = "#{node()}/#{key}/#{Demo.Job.now()}"
    with :ok <- :veche.cast(name(key), id, 30_000), do: GenServer.call(Demo.Repo, "sent #{key} #{id}\n", :infinity)
    Process.sleep(:rand.uniform(200))
    cast(key)
  end

  defp name("visitor"), do: :visitor
  defp name("session-" <> _ = key), do: {:sessions, key}
  defp name(key), do: {:tenants, key}

  defp count, do: String.to_integer(System.fetch_env!("COUNT"))
  defp numbers(words), do: Enum.map(words, &String.to_integer/1)

  def answer(["add" | keys]), do: :veche.add_keys(:tenants, numbers(keys), 120_000)
  def answer(["fill"]), do: :veche.add_keys(:tenants, Enum.to_list(1..count()), 120_000)
  def answer(["remove" | keys]), do: :veche.remove_keys(:tenants, numbers(keys), 120_000)
  def answer(["shards"]), do: Enum.count(1..32, &match?({:ok, _}, :veche.term("tenants.shard.#{&1}")))

  def answer(["running"]) do
    Enum.join(Registry.select(Demo.Tenants, [{{:"$1", :_, :_}, [{:is_integer, :"$1"}], [:"$1"]}]), " ")
  end

  def start_link(key), do: GenServer.start_link(__MODULE__, key)

  def init(key) do
    Process.flag(:trap_exit, true)
    {:ok, term} = :veche.term(name(key))
    {:ok, saved} = :veche.get("tenant-#{key}")
    with {:error, _} <- Registry.register(Demo.Tenants, key, nil), do: note({key, term}, "twice")
    Process.send_after(self(), :work, :rand.uniform(count()))
    if key == "visitor", do: send(self(), :visit)
    {:ok, note({key, term}, "start", saved)}
  end

  def handle_info(:work, state) do
    Process.send_after(self(), :work, count())
    {:noreply, note(state, "work")}
  end

  def handle_info(:idle, state), do: {:stop, {:shutdown, :idle}, state}

  # The timeout is longer than the visitor's shutdown time.
  def handle_info(:visit, state) do
    Process.send_after(self(), :visit, 20)
    :veche.call({:tenants, :rand.uniform(count() - 100)}, "#{node()}/#{Demo.Job.now()}/visit", 60_000)
    {:noreply, state}
  catch
    :exit, {_, {:veche, :call, _}} -> {:noreply, state}
  end

  def handle_cast(id, {key, _} = state) do
    if match?("session-" <> _, key), do: Process.send_after(self(), :idle, :rand.uniform(500))
    # Senders do not wait. If this did, a busy machine would queue more casts than the shutdown time can work off.
    GenServer.cast(Demo.Repo, line(state, "cast", id))
    {:noreply, state}
  end

  # The callee has a larger key, so the calls form no cycle. It is often in the same shard. A failure is a crash.
  def handle_call({:relay, id}, _from, {key, _} = state) do
    note(state, "call", id)
    Process.sleep(500)
    shards = [:veche_place.index(key), :rand.uniform(32)]
    callee = Enum.find((key + 1)..(count() - 100)//1, &(:veche_place.index(&1) in shards))
    {:reply, callee && :veche.call({:tenants, callee}, id <> "/relayed"), state}
  end

  def handle_call(id, _from, state), do: {:reply, :ok, note(state, "call", id)}

  def terminate(reason, {key, term} = state) do
    saved = "#{:veche.token(term)}/#{Demo.Job.now()}"
    note(state, "stop", if(reason == {:shutdown, :idle}, do: "idle", else: "-"))
    with :ok <- :veche.put(term, "tenant-#{key}", saved), do: note(state, "save", saved)

    if is_integer(key) and rem(key, 10) == 0 do
      :veche.call({:tenants, key - 1}, "#{node()}/#{key}/#{Demo.Job.now()}/goodbye")
    end
  catch
    :exit, {_, {:veche, :call, _}} -> :ok
  end

  defp note(state, what, detail \\ "-") do
    :ok = GenServer.call(Demo.Repo, line(state, what, detail), :infinity)
    state
  end

  defp line({key, term}, what, detail) do
    before = Demo.Job.now()
    valid = :veche.valid(term)
    sample = [System.fetch_env!("MACHINE"), System.pid(), :veche.token(term), before, Demo.Job.now()]
    Enum.join([what, key, detail, valid | sample], " ") <> "\n"
  end
end
