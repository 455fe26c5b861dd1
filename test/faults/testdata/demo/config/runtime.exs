import Config
config :veche, nodes: System.fetch_env!("NODES")
config :logger, :console, format: "$time [$level] $message\n"
