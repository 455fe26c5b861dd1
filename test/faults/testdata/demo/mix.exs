# The application of team_test.go, which copies the package into the folder veche.
defmodule Demo.MixProject do
  use Mix.Project

  def project do
    [app: :demo, version: "1.0.0", deps: [{:veche, path: "veche"}], releases: [demo: [include_erts: false]]]
  end

  def application, do: [mod: {Demo, []}, extra_applications: [:logger]]
end
