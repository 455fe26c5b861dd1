// Package api has the JSON types and paths that the server, its clients and the command line
// share, and makes names safe to show. It must never import the server or gRPC.
package api
