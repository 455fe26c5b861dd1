# Decides what the result of a stage depends on. .ci/run reads this file.
#
# Each stage depends on its tools, and on all files except pages, tests and workflows. So it depends on the product,
# the test bed, the makefiles and these scripts. Its row adds more:
#
#   NAME     the suite test/NAME, and the pages whose names stand in its files
#   units    the tests outside those suites, and the pages whose names stand in them
#   code     all tests, suites and workflows, but no page
#   pages    all pages
#   PAGE.md  the pages with that name
#
# A stage without a row depends on all files.
declare -A reads=(
  [compile]=code [suites]=code [vet]=code [demo]= [cross]=
  [lint]='code README.md' # ruff formats the examples in that of Python
  [test]='code pages cost fuzz hashicorp manual matrix tree'
  [clusters]='units elect whole zookeeper'
  [servers]='units compat elect whole zookeeper'
  [race]='units whole'
  [smoke]='units clients elect library postgres products zookeeper'
  [system]='units compat elect library previous products walkthrough zookeeper'
  [sizes]='units compat elect library mutants shortened whole zookeeper'
  [mutants]='units elect library mutants whole zookeeper'
  [etcd]=etcd [faults]='faults volumes' [soak]=faults [upgrade]=upgrade [kubernetes]=kubernetes [arm64]=arm64
  [zookeeper]=zookeeper [postgres]='units compat postgres' [takeover]=takeover [deploys]=takeover
  [clients]='units clients elect library' [runtimes]='clients elect library' # the guards repeat tests of other packages
  [previous]='units previous elect etcd postgres products volumes walkthrough zookeeper' # it compares the tests
  [pages]=pages [browser]='pages units browser' [install]='code pages install'
)
# These files of suites belong to the test bed: the versions of etcd's programs, and what other packages import.
shared='^test/(etcd/go\.(mod|sum)|(manual|mutants)/[a-z]+\.go)$'

# inputs STAGE prints the names of the files on which a stage depends.
inputs() {
  local words=" ${reads[$1]-code pages} " page='\.md$|^docs/' suite="^test/($(either ${reads[*]}))/" files tests named
  files=$(git -c core.quotePath=false ls-files --cached --others --exclude-standard |
    grep -vxFf <(git -c core.quotePath=false ls-files --deleted)) || return
  tests=$(
    matching "^test/($(either $words))/" <<<"$files"
    [[ $words != *' units '* ]] || matching '_test\.go$' <<<"$files" | matching -v "$suite"
  )
  named=$(printf %s "$tests" | xargs -r -d '\n' cat | matching -oa '[A-Za-z0-9.-]+\.md')
  {
    matching -v "$page|$suite|_test\.go$|^\.github/" <<<"$files"
    matching "$shared|(^|/)($(either $named $(matching -o '\S+\.md' <<<"$words")))$" <<<"$files"
    [[ $words != *' code '* ]] || matching -v "$page" <<<"$files"
    [[ $words != *' pages '* ]] || matching "$page" <<<"$files"
    [ -z "$tests" ] || echo "$tests"
  } | LC_ALL=C sort -u
}

# either WORD... prints a regular expression that matches each of the words. Without any, it matches no name.
either() { printf '%s\n' '//' "$@" | sort -u | paste -sd '|'; }

# matching is grep, but does not fail if nothing matches.
matching() { LC_ALL=C grep -E "$@" || [ $? = 1 ]; }

# checksum STAGE prints a checksum of a stage's tools, and of the names, modes and contents of its files. It prints
# nothing for a stage that installs tools, or if it cannot read all of them.
checksum() {
  local all
  [[ $1 != *tools ]] && all=$(
    files=$(inputs "$1") && tool_versions && xargs -d '\n' sha256sum <<<"$files" && xargs -d '\n' stat -c %a <<<"$files"
  ) || return 0
  sha256sum <<<"$all" | cut -d ' ' -f 1
}

# untouched STAGE FILE reports whether no input of a stage is newer than a file. So an edit counts even if it was undone.
untouched() { [ -z "$(inputs "$1" | xargs -d '\n' sh -c 'find "$@" -newer "$0"' "$2")" ]; }
