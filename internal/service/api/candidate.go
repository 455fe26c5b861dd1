package api

// NoLeaderText begins the answer of an ephemeral candidate that neither runs a server nor knows one.
const NoLeaderText = "this candidate knows no leader"
