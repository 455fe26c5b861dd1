import Config

case System.get_env() do
  %{"STORE" => url} ->
    config :veche, store: url

  %{"WITNESS" => lease, "HOME" => home, "RELEASE_NODE" => "app@" <> host} ->
    config :veche, witness: lease, advertise_peer: "#{host}:7000", args: ["--service-account=#{home}"]

  %{"NODES" => nodes} ->
    config :veche, nodes: nodes
end

config :logger, :console, format: "$time [$level] $message\n"
