# The compose file of a standalone Milvus: no name, and flags with one dash and with two.
export ETCD_AUTO_COMPACTION_MODE=revision ETCD_AUTO_COMPACTION_RETENTION=1000
export ETCD_QUOTA_BACKEND_BYTES=4294967296 ETCD_SNAPSHOT_COUNT=50000
exec etcd -advertise-client-urls=http://127.0.0.1:$CLIENT -listen-client-urls http://0.0.0.0:$CLIENT \
	-listen-peer-urls http://localhost:$PEER --data-dir $ROOT/etcd
