# The compose file of APISIX, which advertises every address.
export ETCD_ENABLE_V2=true ALLOW_NONE_AUTHENTICATION=yes ETCD_DATA_DIR=$ROOT/etcd_data
export ETCD_LISTEN_CLIENT_URLS=http://0.0.0.0:$CLIENT ETCD_ADVERTISE_CLIENT_URLS=http://0.0.0.0:$CLIENT
export ETCD_LISTEN_PEER_URLS=http://localhost:$PEER
exec etcd
