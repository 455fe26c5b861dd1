package api

import (
	"encoding/json"
	"net/http"
)

// WriteJSON writes an answer that must not be cached.
func WriteJSON(w http.ResponseWriter, code int, v any) {
	w.Header().Set("Content-Type", "application/json; charset=utf-8")
	w.Header().Set("Cache-Control", "no-store")
	w.WriteHeader(code)
	e := json.NewEncoder(w) // it escapes <, > and &
	_ = e.Encode(v)         // an error means that the client has gone
}

// An ErrorBody is the answer to a request that failed. Newer releases of etcd omit the first
// field, by which Patroni knows what happened.
type ErrorBody struct {
	Error   string `json:"error"`
	Code    uint32 `json:"code"` // of gRPC
	Message string `json:"message"`
}

// NewErrorBody returns the answer for a code of gRPC and its text.
func NewErrorBody(code uint32, text string) ErrorBody { return ErrorBody{text, code, text} }

// The versions of etcd's API. Clients compare them before they use a feature.
const (
	EtcdVersion        = "3.7.5" // of a server
	EtcdClusterVersion = "3.7.0" // the same, as etcd reports it for a cluster
)
