//go:build !wasip1

package replica

// unloading is false in the model in the browser, whose logs are short and whose size is limited.
const unloading = true
