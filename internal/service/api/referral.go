package api

// A gRPC error whose ErrorInfo has this domain and the reason Referred means that the client should go on
// at another member. Programs decide by these, since the error's text may change.
const (
	ErrorDomain = "veche"
	Referred    = "REFERRED"
)
