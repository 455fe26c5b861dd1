defmodule Demo do
  def start(_, _) do
    job = {Agent, fn -> IO.puts("a is the master") && System.stop() end}
    Supervisor.start_link([{:veche, name: :job, child: job}], strategy: :one_for_one)
  end

  def stop(_), do: :ok
end
