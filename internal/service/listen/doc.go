// Package listen accepts the connections of clients, and limits what they may make a server
// hold. It must never let the connections of one client keep out another, or trust a Host header.
//
// mux.go detects the protocol of each connection, and slots.go limits their number; http.go and
// origin.go guard HTTP; http2.go serves clients that offer both protocols, and peer.go other members;
// memory.go and budget.go divide the memory; refusals.go names the limits. It knows nothing of what
// requests mean.
package listen
