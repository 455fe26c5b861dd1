package etcdapi

// growStack makes room on the stack for a request. Open streams occupy gRPC's workers, so most requests
// of a real server get a new goroutine. Its stack would otherwise be copied several times, with ever
// more frames, which is a tenth of the cost of a put. use is false; it only keeps the frame large.
//
//go:noinline
func growStack(use bool) byte {
	if !use {
		return 0
	}
	var frame [6 << 10]byte
	keep(&frame)
	return frame[0]
}

//go:noinline
func keep(*[6 << 10]byte) {}
