// Package survivor makes a cluster of one from the disk of a member whose cluster has lost its
// majority. The command veche recover and the function veche.Recover store what it returns. It
// uses no disk and no clock.
package survivor
