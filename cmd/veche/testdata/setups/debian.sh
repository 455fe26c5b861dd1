# The unit of Debian's package, whose DAEMON_ARGS are empty, with a socket for local programs.
export ETCD_NAME=$NAME.example.org ETCD_DATA_DIR=$ROOT/var/lib/etcd/default
export ETCD_LISTEN_CLIENT_URLS=http://localhost:$CLIENT,unix://etcd.sock:0 ETCD_ADVERTISE_CLIENT_URLS=http://localhost:$CLIENT
export ETCD_LISTEN_PEER_URLS=http://localhost:$PEER ETCD_UNSUPPORTED_ARCH=arm64
exec etcd $DAEMON_ARGS
