defmodule Demo.Repo do
  @moduledoc """
  Appends the lines that it is sent to the file TENANTS. Those that wait share a write, since one write for each
  could not keep up with thousands of tenants on a busy machine.
  """
  use GenServer

  def start_link([]), do: GenServer.start_link(__MODULE__, [], name: __MODULE__)
  def init([]), do: {:ok, {File.open!(System.fetch_env!("TENANTS"), [:append, :raw]), []}}

  def handle_call(line, from, {file, waiting}) do
    if waiting == [], do: send(self(), :write)
    {:noreply, {file, [{from, line} | waiting]}}
  end

  def handle_cast(line, state), do: handle_call(line, nil, state)

  def handle_info(:write, {file, waiting}) do
    :ok = :file.write(file, for({_, line} <- Enum.reverse(waiting), into: "", do: line))
    for {from, _} <- waiting, from, do: GenServer.reply(from, :ok)
    {:noreply, {file, []}}
  end
end
