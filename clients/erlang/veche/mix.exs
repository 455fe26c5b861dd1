# With this file, mix needs no rebar3. The application is described in src/veche.app.src.
defmodule Veche.MixProject do
  use Mix.Project

  {:ok, [{:application, :veche, resource}]} = :file.consult(Path.join(__DIR__, "src/veche.app.src"))
  @resource resource

  def project do
    [
      app: :veche,
      version: to_string(@resource[:vsn]),
      description: to_string(@resource[:description]),
      language: :erlang,
      # mix takes a dependency for compiled once it has a resource file, so the program must come before that.
      compilers: [:veche_program | Mix.compilers()]
    ]
  end

  def application, do: Keyword.drop(@resource, [:vsn, :description, :modules, :licenses])
end

defmodule Mix.Tasks.Compile.VecheProgram do
  @moduledoc false
  use Mix.Task.Compiler

  @impl true
  def run(_args) do
    app = Mix.Project.app_path()
    chunk = Path.join(app, "doc/chunks/veche.chunk")

    if Mix.Utils.stale?([Path.join(__DIR__, "src/veche.erl")], [chunk]) do
      escript(["src/build_docs.escript", Path.join(app, "doc")])
    end

    case escript(["src/build_program.escript", Path.join(app, "priv")]) do
      {_, 0} -> {:noop, []}
      _ -> fail(app)
    end
  end

  # Without the resource file of an earlier compilation, the next one tries again.
  defp fail(app) do
    File.rm(Path.join(app, "ebin/veche.app"))
    Mix.raise("Could not provide the program veche")
  end

  defp escript(args), do: System.cmd("escript", args, cd: __DIR__, into: IO.stream(:stdio, :line))
end
