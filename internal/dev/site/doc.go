// Command site gathers the manual for mdBook, which make site then runs.
//
//	go run ./internal/dev/site DIRECTORY
//
// It follows the links from the README and from the manual's index, so a new page needs only a link.
// A linked source file or folder becomes a page too. A broken link stays, for make test-site to find.
//
// Start reading with book.go. contents.go writes the sidebar, and site.mk has the commands.
package main
