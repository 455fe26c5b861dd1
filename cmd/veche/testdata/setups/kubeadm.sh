# The static pod of a control plane, as kubeadm init and kubeadm join write it.
exec etcd \
	--advertise-client-urls=https://$IP:$CLIENT \
	--cert-file=$PKI/server.crt \
	--client-cert-auth=true \
	--data-dir=$ROOT/var/lib/etcd \
	--experimental-initial-corrupt-check=true \
	--experimental-watch-progress-notify-interval=5s \
	--feature-gates=InitialCorruptCheck=true \
	--initial-advertise-peer-urls=https://$IP:$PEER \
	--initial-cluster=${MEMBERS:-$NAME=https://$IP:$PEER} \
	${MEMBERS:+--initial-cluster-state=existing} \
	--key-file=$PKI/server.key \
	--listen-client-urls=https://127.0.0.1:$CLIENT,https://$IP:$CLIENT \
	--listen-metrics-urls=http://127.0.0.1:$METRICS \
	--listen-peer-urls=https://$IP:$PEER \
	--name=$NAME \
	--peer-cert-file=$PKI/peer.crt \
	--peer-client-cert-auth=true \
	--peer-key-file=$PKI/peer.key \
	--peer-trusted-ca-file=$PKI/ca.crt \
	--snapshot-count=10000 \
	--trusted-ca-file=$PKI/ca.crt
