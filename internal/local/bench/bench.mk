# The benchmarks; docs/reference/figures.md has their results. The Makefile includes this file.

##@ Benchmarks
.PHONY: bench bench-smoke bench-limits bench-matrix bench-kv bench-release bench-store bench-history bench-large bench-scrub bench-elect bench-kubernetes bench-postgres bench-hashicorp bench-zookeeper bench-import
# make test-api keeps the sources of releases in a hidden directory while it runs.
BENCHMARKS = go test -timeout 60m -vet=off -tags system -run '^$$' -bench . $$(grep -rl --exclude-dir='.?*' --exclude-dir=bin --include='*_test.go' '^func Benchmark' . | sed 's,/[^/]*$$,,' | sort -u)
## run Go's benchmarks, fail-over and the speed thresholds
bench:
	$(BENCHMARKS)
	$(VECHE) bench failover --compare plain,timeouts
	$(MAKE) bench-limits
## run each of Go's benchmarks briefly
bench-smoke: bin/test/veche ; $(PREBUILT) $(BENCHMARKS) -benchtime 2x
# The tests that have speed thresholds, one at a time, with the thresholds enforced.
bench-limits: export VECHE_BENCH = 1
## run the tests that have speed thresholds
bench-limits: suites
	$(PREBUILT) $(TEST) -p 1 ./internal/local/bench ./host ./internal/daemon/server ./transport ./internal/sim/check
	$(ETCD_TEST) -parallel 1 -run 'Failover|ManyEnd|Crowd|OneMaster'
	$(MAKE) -k test-browser test-faults
# Needs Java, Debian's libzookeeper-java and iproute2. ARGS="-cells 'lock|catch-up' -worst 0" selects cells.
## measure many loads, distances and disks beside all peers
bench-matrix: bin/test/veche bin/test/etcd
	go build -C test/hashicorp -buildvcs=false -o ../../bin/test/hashicorp .
	go test -c -vet=off -tags matrix -o bin/test/matrix ./test/matrix
	$(PREBUILT) unshare --map-root-user --net bin/test/matrix -chart bin/matrix.svg $(value ARGS)
## measure puts, reads and watches beside etcd
bench-kv: bin/test/etcd ; $(VECHE) bench kv --etcd bin/test/etcd $(ARGS)
# RELEASE is the last row of test/internal/releases, unless it is given.
RELEASE = $(shell sed -nE 's/^\t\{"([0-9a-f]+)", [0-9]+\},$$/\1/p' test/internal/releases/releases.go | tail -n 1)
## measure the CPU time of requests beside the last release
bench-release: bin/test/veche
	@dir=$$(mktemp -d) && trap 'rm -rf "$$dir"' EXIT && echo 'Building the release $(RELEASE).' && \
	git archive $(RELEASE) | tar -xf - -C "$$dir" && go build -C "$$dir" -buildvcs=false -o veche ./cmd/veche && \
	bin/test/veche bench kv --veche "$$dir/veche" $(ARGS)
# With OTHER=FILE, it compares with that build of veche instead of etcd.
## measure a full store beside etcd
bench-store: $(if $(OTHER),,bin/test/etcd) ; $(VECHE) bench store $(if $(OTHER),--veche $(OTHER),--etcd bin/test/etcd) $(ARGS)
## measure the memory of history beside etcd
bench-history: bin/test/etcd ; $(VECHE) bench history --etcd bin/test/etcd $(if $(OTHER),--veche $(OTHER)) $(ARGS)
# Needs more than 63 GiB of disk.
## measure catch-up with more data than memory
bench-large: ; $(VECHE) bench large $(ARGS)
## measure what the scrub costs
bench-scrub: bin/test/veche ; VECHE_BENCH=1 $(PREBUILT) $(TEST) -v -run '^$$' -bench 'Scrub/$(ARGS)' -benchtime 1x ./internal/local/bench
## measure a master's takeover beside its peers
bench-elect: have-erlang bin/test/veche bin/test/etcd bin/test/etcdctl ; @go run ./test/takeover bench $(ARGS)
# ARGS="-rows 'killed|down' -outage 30s" selects trials, and shortens the long outage of the API server.
## measure the time without a master on Kubernetes, beside client-go; needs root
bench-kubernetes: have-erlang bin/test/veche ; @$(PREBUILT) $(TEST) -tags kubernetes -v -run Application_ ./test/kubernetes -args -rows . $(value ARGS)
# Needs Debian's postgresql. ARGS="-rows killed -samples 1" selects trials.
## measure the time without a master with PostgreSQL, beside an advisory lock; needs root
bench-postgres: have-erlang bin/test/veche ; @go run ./test/takeover postgres $(value ARGS)
## measure the library beside hashicorp/raft
bench-hashicorp: ; cd test/hashicorp && go run . $(ARGS)
# FACTOR multiplies the number of nodes. ARGS=Mixed measures only the mixed requests of one session.
## measure the port for ZooKeeper's clients beside ZooKeeper
bench-zookeeper: bin/test/veche ; $(PREBUILT) $(TEST) -tags zookeeper -run '^$$' -bench BesideZooKeeper/$(ARGS) -benchtime 1x ./test/zookeeper -args -bench-factor $(or $(FACTOR),1)
## measure the import of a million nodes from ZooKeeper
bench-import: bin/test/veche ; $(PREBUILT) $(TEST) -tags zookeeper -run '^$$' -bench Import -benchtime 1x ./test/zookeeper
