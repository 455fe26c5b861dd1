# Installs the programs that the stages use, unless they are there. .ci/run reads this file.

# Tools are kept outside the checkout, so that a fresh clone finds them.
cache=${XDG_CACHE_HOME:-$HOME/.cache}/veche-ci
export kubernetes=$cache/kubernetes-1.34 linter=$cache/golangci-lint-2.16.0 gotestsum=$cache/gotestsum-1.13.0
export ruff=$cache/ruff-0.16.9 actionlint=$cache/actionlint-1.7.12 nodejs=$cache/nodejs-26
# For make test-runtimes. Each name lists packages and their versions. Debian has the oldest Erlang and Elixir.
export OLDEST_PYTHON=$cache/python-3.9.23-anyio-4.10.0-asgiref-3.9.1-gevent-25.5.1
export NEWEST_PYTHON=$cache/python-3.15.1-anyio-4.15.1-asgiref-3.11.1
export NEWEST_BEAM=$cache/erlang-29.0.1-elixir-1.19.5
export PATH="$linter/bin:$gotestsum/bin:$PATH:$kubernetes/bin:$ruff/bin:$actionlint/bin:$nodejs/bin"

# gate_tools installs what the gate uses.
gate_tools() {
  local missing=()
  command -v make >/dev/null || missing+=(make)
  command -v git >/dev/null || missing+=(git)
  command -v ps >/dev/null || missing+=(procps)
  command -v gcc >/dev/null || missing+=(gcc libc6-dev) # the race detector is linked with C
  command -v erlc >/dev/null || missing+=(erlang-base)
  compgen -G '/usr/lib/erlang/lib/eunit-*' >/dev/null || missing+=(erlang-eunit)
  compgen -G '/usr/lib/erlang/lib/edoc-*' >/dev/null || missing+=(erlang-edoc)
  compgen -G '/usr/lib/erlang/lib/tools-*' >/dev/null || missing+=(erlang-tools) # xref
  compgen -G '/usr/lib/erlang/lib/stdlib-*/include' >/dev/null || missing+=(erlang-dev)
  command -v dialyzer >/dev/null || missing+=(erlang-dialyzer)
  compgen -G '/usr/lib/postgresql/*/bin/initdb' >/dev/null || missing+=(postgresql) # tests start their own servers
  imports mypy || missing+=(python3-mypy)
  from_debian "${missing[@]}"
  if [ "$(git rev-parse --is-shallow-repository)" = true ]; then
    echo 'The linters and the tests of the releases need the history. Run: git fetch --unshallow' >&2
    return 1
  fi
  from_go "$linter" github.com/golangci/golangci-lint/v2/cmd/golangci-lint # it reads no newer Go than built it
  command -v npm >/dev/null || from_conda "$nodejs/bin/npm" nodejs="${nodejs##*-}" # tsc checks the page's types
  from_conda "$ruff/bin/ruff" ruff="${ruff##*-}"
  from_conda "$actionlint/bin/actionlint" actionlint="${actionlint##*-}"
  from_go "$gotestsum" gotest.tools/gotestsum
  go version
}

# release_tools installs what the other stages use besides.
release_tools() {
  local missing=() program dir
  command -v chromium >/dev/null || missing+=(chromium)
  command -v mkfs.ext4 >/dev/null || missing+=(e2fsprogs) # a disk that stalls
  command -v rebar3 >/dev/null || missing+=(rebar3)
  command -v mix >/dev/null || missing+=(elixir)
  command -v ip >/dev/null || missing+=(iproute2)
  imports 'etcd3' || missing+=(python3-etcd3)
  imports 'patroni.dcs.etcd3' || missing+=(patroni python3-etcd)
  imports 'tooz, fixtures, testtools' || missing+=(python3-tooz python3-fixtures python3-testtools)
  imports 'setuptools, pip, ensurepip, wheel' || missing+=(python3-{pip,venv,setuptools,wheel})
  imports 'fastapi, uvicorn' || missing+=(python3-fastapi python3-uvicorn)
  imports 'asgiref, apscheduler' || missing+=(python3-asgiref python3-apscheduler)
  imports 'joblib, uvloop' || missing+=(python3-joblib python3-uvloop)
  imports 'pytest' || missing+=(python3-pytest)
  imports 'psycopg2' || missing+=(python3-psycopg2)
  imports 'gunicorn, gevent' && command -v gunicorn >/dev/null || missing+=(gunicorn python3-gevent)
  command -v celery >/dev/null || missing+=(celery) # without a service
  [ -d /usr/share/gocode/src/github.com/cloudflare/tableflip ] || missing+=(golang-github-cloudflare-tableflip-dev)
  command -v uwsgi_python3 >/dev/null || missing+=(uwsgi-plugin-python3) # without a service
  [ -f /usr/lib/python3/dist-packages/uwsgidecorators.py ] || missing+=(python3-uwsgidecorators)
  [ -x /usr/sbin/pgbouncer ] || missing+=(pgbouncer)
  [ -x /usr/sbin/pgpool ] || missing+=(pgpool2)
  [ -f /usr/share/java/curator-recipes.jar ] && [ -f /usr/share/java/zookeeper.jar ] ||
    missing+=(lib{zookeeper,curator-recipes}-java) # without a service
  command -v javac >/dev/null || missing+=(default-jdk-headless)
  imports 'kazoo, pytest, mock, eventlet, objgraph, puresasl' ||
    missing+=(python3-{kazoo,pytest,mock,eventlet,objgraph,pure-sasl})
  command -v qemu-aarch64 >/dev/null || missing+=(qemu-user) # registers nothing with binfmt_misc
  for program in gh buildah skopeo; do command -v $program >/dev/null || missing+=($program); done # a release
  # The wrappers, shells and helpers that a command may have.
  for program in tini dumb-init catatonit busybox zsh sudo socat pigz nginx gpg-agent; do
    PATH=$PATH:/usr/sbin command -v $program >/dev/null || missing+=($program)
  done
  command -v runsv >/dev/null || missing+=(runit) # without a service
  command -v ts >/dev/null || missing+=(moreutils)
  command -v xz >/dev/null || missing+=(xz-utils)
  command -v ssh-agent >/dev/null || missing+=(openssh-client)
  command -v curl >/dev/null || missing+=(curl)
  command -v openssl >/dev/null || missing+=(openssl)
  from_debian "${missing[@]}"
  from_conda "$kubernetes/bin/kube-apiserver" kubernetes-{server,client}="${kubernetes##*-}"
  for program in {"$OLDEST_PYTHON","$NEWEST_PYTHON"}/bin/python3 "$NEWEST_BEAM/bin/elixir"; do
    dir=${program%/bin/*}
    from_conda "$program" $(sed -E 's/-([0-9.]+)-?/=\1 /g' <<<"${dir##*/}")
  done
  chromium --version
}

# tool_versions prints the versions of the kernel and of all that is installed for the stages. The makefiles pin the rest.
tool_versions() {
  uname -rm
  go version
  go env GOFLAGS GOEXPERIMENT
  node --version
  dpkg-query --show
  printf '%s\n' {"$kubernetes","$OLDEST_PYTHON","$NEWEST_PYTHON","$NEWEST_BEAM"}/conda-meta/*.json
}

# imports MODULES reports whether Debian's Python has the modules.
imports() { /usr/bin/python3 -c "import $1" 2>/dev/null; }

# from_debian [PACKAGE...] installs packages.
from_debian() {
  [ $# -gt 0 ] || return 0
  echo "installing $*"
  apt-get update -qq
  DEBIAN_FRONTEND=noninteractive apt-get install -y -qq --no-install-recommends "$@"
}

# from_conda DIR/bin/PROGRAM PACKAGE... installs packages of conda-forge into DIR, unless the program is there.
from_conda() { [ -x "$1" ] || micromamba create -y -q -p "${1%/bin/*}" -c conda-forge "${@:2}"; }

# from_go NAME-VERSION PACKAGE builds a program into the directory NAME-VERSION/bin, unless it is there.
from_go() {
  [ -x "$1/bin/${2##*/}" ] || GOGC=400 GOBIN="$1/bin" go install '-gcflags=all=-dwarf=false -c=1' "$2@v${1##*-}"
}

export -f gate_tools release_tools imports from_debian from_conda from_go
