# A master with one task under a supervisor of its own, and one under a supervisor outside the child.
# The test puts the README's module Job before this text. A line on the input ends the term.
Application.put_all_env(veche: [endpoints: hd(System.argv()), ttl: 4000])
{:ok, _} = Application.ensure_all_started(:veche)

defmodule Scheduler do
  use GenServer
  def start_link([]), do: GenServer.start_link(__MODULE__, File.exists?("steps"))
  def init(true), do: {:ok, :idle}

  def init(false) do
    Task.Supervisor.start_child(Job.Tasks, fn -> System.cmd("sh", ["-c", "sh workers marked; sh workers"]) end)
    Task.Supervisor.start_child(Job.Tasks, fn -> work("task") end)
    Task.Supervisor.start_child(Outside, fn -> work("outsider") end)
    {:ok, :working}
  end

  defp work(name) do
    File.write!("steps", name <> "\n", [:append, :raw])
    Process.sleep(50)
    work(name)
  end
end

children = [{Task.Supervisor, name: Outside}, {:veche, name: :job, child: Job}]
{:ok, _} = Supervisor.start_link(children, strategy: :one_for_one)
IO.gets("")
:veche.resign(:job)
IO.gets("")
