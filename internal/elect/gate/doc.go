// Package gate holds the answer of /deployz: whether the deploy that has started a candidate may go on.
// That answer must never wait for a lock or a disk, and must never go back. Package diskless has its rule.
//
// With --endpoints or --local, the packages' call deployed is true at once. For a voter with a disk, it is true once
// the voter votes and a majority has answered, or after 31 s.
package gate
