import Config

config :veche, name: "a", data_dir: "a.veche", peers: System.get_env("PEERS"), program: System.get_env("SETTING")
