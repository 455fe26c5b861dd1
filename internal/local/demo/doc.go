// Package demo plays with real processes. It first replaces a master of veche elect (master.go).
// Then a cluster goes through six situations (script.go), or through what a person asks for at
// the terminal (screen.go) or in a browser (page.go).
package demo
