import Config

config :veche, name: "a", peers: System.get_env("PEERS"), program: System.get_env("SETTING")
