// Package gate holds the answer of /deployz: whether the deploy that has started a candidate may go on.
// That answer must never wait for a lock or a disk, and must never go back. Package diskless has its rule.
package gate
