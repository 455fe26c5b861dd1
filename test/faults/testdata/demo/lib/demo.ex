defmodule Demo do
  @moduledoc "Runs a singleton, and work that runs once if MAILS names a file. It answers the test at port 4000."
  use Application

  def start(_type, _args) do
    mailer = if file = System.get_env("MAILS"), do: mail_once(file)
    tenants = if System.get_env("TENANTS"), do: Demo.Tenant.children(), else: []
    children = tenants ++ [{:veche, name: :job, child: Demo.Job}, {Task, fn -> serve(mailer) end}]
    Supervisor.start_link(children, strategy: :one_for_one)
  end

  defp mail_once(file) do
    mail = {Task, fn -> File.write!(file, "#{node()}\n", [:append]) end}
    {:ok, supervisor} = DynamicSupervisor.start_link(strategy: :one_for_one)
    {:ok, candidate} = DynamicSupervisor.start_child(supervisor, {:veche, name: :mailing, child: mail, once: true})
    candidate
  end

  # This stands for bin/demo rpc, which would start another node for each question.
  defp serve(mailer) do
    {:ok, port} = :gen_tcp.listen(4000, [:binary, active: false, packet: :line, reuseaddr: true])

    for {:ok, socket} <- Stream.repeatedly(fn -> :gen_tcp.accept(port) end) do
      with {:ok, line} <- :gen_tcp.recv(socket, 0) do
        :gen_tcp.send(socket, inspect(answer(line, mailer), printable_limit: :infinity))
      end

      :gen_tcp.close(socket)
    end
  end

  defp answer("booted\n", _), do: :ok
  defp answer("ready\n", _), do: :veche.ready()
  defp answer("lock\n", _), do: with({:ok, :held} <- :veche.with_lock(:probe, fn -> :held end, 15_000), do: :ok)
  defp answer("mailed\n", mailer), do: if(Process.alive?(mailer), do: :queued, else: :ok)
  defp answer(line, _), do: Demo.Tenant.answer(String.split(line))
end

defmodule Demo.Job do
  @moduledoc "Writes a sample for the judge every 5 ms, while its term is valid."
  use GenServer

  def start_link(_), do: GenServer.start_link(__MODULE__, [])

  def init([]) do
    {:ok, journal} = File.open(System.fetch_env!("JOURNAL"), [:append, :raw])
    {:ok, {journal, :veche.term(:job)}, 0}
  end

  def handle_info(:timeout, {journal, held} = state) do
    before = now()

    with {:ok, term} <- held, true <- :veche.valid(term) do
      sample = [System.fetch_env!("MACHINE"), System.pid(), :veche.token(term), before, now()]
      :ok = :file.write(journal, Enum.join(sample, " ") <> "\n")
    end

    {:noreply, state, 5}
  end

  # All machines share the kernel's monotonic clock.
  def now, do: System.convert_time_unit(:erlang.system_info(:os_monotonic_time_source)[:time], :native, :nanosecond)
end
