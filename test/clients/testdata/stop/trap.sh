trap exit TERM
"$@"
