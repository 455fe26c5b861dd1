# The etcd that test suites of controllers start: no name, any peer port, and no syncs.
exec etcd --advertise-client-urls=http://127.0.0.1:$CLIENT --listen-client-urls=http://127.0.0.1:$CLIENT \
	--listen-peer-urls=http://localhost:0 --data-dir=$ROOT/k8s_test_framework --unsafe-no-fsync=true
