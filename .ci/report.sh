# Prints the result of the stages from their files in $logs. .ci/run reads this file.

# excerpt NAME prints the beginning, the messages and the end of each failed test of a stage. After
# 60 lines it prints only the names of failed tests. Without such a test it prints the end of the log.
excerpt() {
  printf '\n=== %s has failed ===\n' "$1"
  if grep -q '^=== Failed' "$logs/$1.log"; then
    awk -v head=3 -v tail=12 -v messages=10 -v budget=60 '
      function flush(i, j, left, gap, shown, spent) {
        for (i = n - tail; i > head; i--)
          if (line[i] ~ /^    [a-z0-9_]+\.go:[0-9]+: / && left++ < messages) shown[i] = 1
        for (i = 1; i <= n && line[i] !~ /panic: |fatal error: |DATA RACE/; i++) continue
        for (j = i; j < i + tail; j++) shown[j] = 1
        spent = printed >= budget
        for (i = 1; i <= n && (i == 1 || !spent); i++) {
          if (i <= head || i > n - tail || i in shown) { print line[i]; printed++; gap = 0 }
          else if (!gap++) print "    [...]"
        }
        n = 0
      }
      /^=== (FAIL|Errors)|^DONE / { flush(); on = !/^DONE / }
      on && NF && !/pinned_test.go:[0-9]+: +[0-9]+\// { line[++n] = $0 }
      END { flush() }' "$logs/$1.log"
  elif ! grep -a -m 3 -B 4 -A 16 -E -- '--- FAIL|^FAIL\s|panic: |fatal error: |^goleak: ' "$logs/$1.log"; then # go test without gotestsum
    tail -n 30 "$logs/$1.log"
  fi | cut -c 1-240
}

# report NAME... prints the slowest tests, what has failed and the table of stages. It fails if a stage did.
# A stage that exceeds its budget does not fail, since the cost depends on the machine and on the build cache.
report() {
  local name wall user system cost verdict cpu=0 allowed=0 passed=0 failed=0 row='%-14s %7s %7s %7s  %s\n'
  if compgen -G "$logs/*.json" >/dev/null; then
    printf '\nslowest tests\n'
    cat "$logs"/*.json | gotestsum tool slowest --num 20 || echo 'unknown: a log is incomplete'
  fi
  for name in "$@"; do
    [ "$(<"$logs/$name.code")" = 0 ] || excerpt "$name"
  done
  printf "\n$row" stage 'wall s' 'CPU s' budget result
  for name in "$@"; do
    read -r wall user system < <(tail -n 1 "$logs/$name.time")
    cost=$((user + system))
    if [ "$(<"$logs/$name.code")" = 0 ]; then
      verdict=ok passed=$((passed + 1))
    else
      verdict="FAILED: see bin/ci/$name.log, replay with .ci/run $name" failed=$((failed + 1))
    fi
    [ "$cost" -le "${budget[$name]:-$cost}" ] || verdict+=', over its budget'
    [ ! -e "$logs/$name.earlier" ] || verdict+=', in an earlier run'
    printf "$row" "$name" "$wall" "$cost" "${budget[$name]:--}" "$verdict"
    cpu=$((cpu + cost)) allowed=$((allowed + ${budget[$name]:-0}))
  done
  [ "$mode" = gate ] || allowed=-
  printf "$row\n" total "$SECONDS" "$cpu" "$allowed" ''
  echo "$passed passed, $failed failed"
  [ "$failed" -eq 0 ]
}
