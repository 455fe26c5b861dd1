// Command exam judges the tree that it was built from, which package mutants has patched. It
// plays stories or runs seeds until one fails, and prints a mutants.Find as JSON, or null.
//
//	exam story 0 [NAME]   all stories, or one
//	exam simulator LAST   the seeds from 1 to LAST
package main
