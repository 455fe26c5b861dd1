# A file as RKE2 generates it: sections for TLS, times in nanoseconds, and a port for HTTP alone.
cat >config <<END
advertise-client-urls: https://$IP:$CLIENT
client-transport-security:
  cert-file: $PKI/server.crt
  client-cert-auth: true
  key-file: $PKI/server.key
  trusted-ca-file: $PKI/ca.crt
data-dir: $ROOT/server/db/etcd
election-timeout: 5000
experimental-initial-corrupt-check: true
experimental-watch-progress-notify-interval: 5000000000
heartbeat-interval: 500
initial-advertise-peer-urls: https://$IP:$PEER
initial-cluster: $NAME-5d1c07aa=https://$IP:$PEER
initial-cluster-state: new
listen-client-http-urls: https://127.0.0.1:$OTHER
listen-client-urls: https://127.0.0.1:$CLIENT,https://$IP:$CLIENT
listen-metrics-urls: http://127.0.0.1:$METRICS
listen-peer-urls: https://127.0.0.1:$PEER,https://$IP:$PEER
log-outputs:
- stderr
logger: zap
name: $NAME-5d1c07aa
peer-transport-security:
  cert-file: $PKI/peer.crt
  client-cert-auth: true
  key-file: $PKI/peer.key
  trusted-ca-file: $PKI/ca.crt
snapshot-count: 10000
socket-options:
  reuse-address: true
  reuse-port: true
END
exec etcd --config-file=config
