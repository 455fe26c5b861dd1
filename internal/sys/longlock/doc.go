// Package longlock has mutexes for holders that wait for a disk, the network or a timer.
//
// The virtual time of testing/synctest stands still while a goroutine waits for a sync.Mutex. So the wait of
// such a holder would never end.
package longlock
