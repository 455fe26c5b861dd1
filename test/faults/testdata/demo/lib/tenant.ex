defmodule Demo.Tenant do
  @moduledoc """
  A singleton of the set tenants. It notes its start and its end in the file TENANTS, through a process that stands for
  a Repo, and now and then that its term is valid.
  """
  use GenServer, shutdown: 60_000

  def children do
    open = fn -> File.open!(System.fetch_env!("TENANTS"), [:append, :raw]) end
    repo = %{id: :repo, start: {Agent, :start_link, [open, [name: Demo.Repo]]}}
    [repo, {:veche, set: :tenants, child: &{__MODULE__, &1}, keys: fn -> Enum.to_list(1..1000) end}]
  end

  def answer(["add", key]), do: :veche.add_keys(:tenants, [String.to_integer(key)], 120_000)
  def answer(["remove", key]), do: :veche.remove_keys(:tenants, [String.to_integer(key)], 120_000)

  def answer(["running"]) do
    running = for %{name: {:tenants, key}, pid: pid} <- :veche.status(0).elections, pid != :undefined, do: key
    Enum.join(running, " ")
  end

  def start_link(key), do: GenServer.start_link(__MODULE__, key)

  def init(key) do
    Process.flag(:trap_exit, true)
    {:ok, term} = :veche.term({:tenants, key})
    {:ok, note({key, term}, "start"), 500}
  end

  def handle_info(:timeout, state), do: {:noreply, note(state, "work"), 500}

  def terminate(_reason, state), do: note(state, "save")

  defp note({key, term} = state, what) do
    before = Demo.Job.now()

    if :veche.valid(term) do
      sample = [System.fetch_env!("MACHINE"), System.pid(), :veche.token(term), before, Demo.Job.now()]
      Agent.get(Demo.Repo, &:file.write(&1, Enum.join([what, key | sample], " ") <> "\n"), :infinity)
    end

    state
  end
end
