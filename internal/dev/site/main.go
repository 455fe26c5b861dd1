package main

import (
	"log"
	"os"
	"path/filepath"
)

func main() {
	log.SetFlags(0)
	if len(os.Args) != 2 {
		log.Fatal("usage, at the top of the tree: go run ./internal/dev/site DIRECTORY")
	}
	files, err := gather(os.DirFS("."))
	if err != nil {
		log.Fatal(err)
	}
	for name, text := range files {
		name = filepath.Join(os.Args[1], name)
		if err := os.MkdirAll(filepath.Dir(name), 0o755); err != nil {
			log.Fatal(err)
		}
		if err := os.WriteFile(name, []byte(text), 0o644); err != nil {
			log.Fatal(err)
		}
	}
}
