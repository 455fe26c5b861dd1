# Three containers whose peers encrypt with certificates that they make themselves.
exec etcd --name $NAME --data-dir $ROOT/etcd-data --peer-auto-tls \
	--listen-client-urls http://0.0.0.0:$CLIENT --advertise-client-urls http://$IP:$CLIENT \
	--listen-peer-urls https://0.0.0.0:$PEER --initial-advertise-peer-urls https://$IP:$PEER \
	--initial-cluster n1=https://$PEER1,n2=https://$PEER2,n3=https://$PEER3 --initial-cluster-token tkn \
	--log-level info --log-format console --metrics extensive --cors '*' --host-whitelist '*'
