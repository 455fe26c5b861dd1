# For golangci-lint 2.16.0; run it with make lint.
version: "2"
run:
  allow-serial-runners: true
linters:
  default: standard
  exclusions:
    presets:
      - std-error-handling # Close, Flush, Remove and printing
    rules:
      - path: ^config\.go$ # its errors begin with the names of fields
        text: ST1005
      - linters: [lll] # a long string cannot be split
        source: '"[^" ][^"]{59,}"|`[^`]{60,}|https?://'
issues:
  # Lines that this release already had are not reported.
  new-from-rev: a1b0932
  max-issues-per-linter: 0
  max-same-issues: 0
