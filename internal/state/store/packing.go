//go:build !wasip1

package store

// packing is false in the model in the browser, whose stores are small and whose size is limited.
const packing = true
