# Three hardened machines with certificates from cfssl, set up by hand.
exec etcd --name $NAME --data-dir $ROOT/var/lib/etcd --wal-dir $ROOT/var/lib/etcd-wal \
	--listen-client-urls https://$IP:$CLIENT,https://127.0.0.1:$CLIENT --advertise-client-urls https://$IP:$CLIENT \
	--listen-peer-urls https://$IP:$PEER --initial-advertise-peer-urls https://$IP:$PEER \
	--initial-cluster n1=https://$PEER1,n2=https://$PEER2,n3=https://$PEER3 \
	--initial-cluster-token etcd-cluster-0 --initial-cluster-state new \
	--cert-file $PKI/server.crt --key-file $PKI/server.key --trusted-ca-file $PKI/ca.crt --client-cert-auth \
	--peer-cert-file $PKI/peer.crt --peer-key-file $PKI/peer.key --peer-trusted-ca-file $PKI/ca.crt --peer-client-cert-auth \
	--peer-cert-allowed-cn n1,n2,n3 --auto-tls=false --peer-auto-tls=false \
	--cipher-suites TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256,TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256 \
	--max-txn-ops 1024 --max-request-bytes 10485760 --max-concurrent-streams 1000 --grpc-keepalive-min-time 5s \
	--logger zap --log-outputs stderr,$ROOT/etcd.log --enable-log-rotation
