package main

import (
	"bufio"
	"context"
	"fmt"
	"log"
	"os"
	"path/filepath"
	"strings"

	"veche"
)

var peers = map[string]string{"a": "127.0.0.1:7041", "b": "127.0.0.1:7042", "c": "127.0.0.1:7043"}

func main() {
	if len(os.Args) != 2 {
		log.Fatal("usage: ondisk a|b|c")
	}
	if err := run(context.Background(), os.Args[1]); err != nil {
		log.Fatal(err)
	}
}

func run(ctx context.Context, name string) error {
	dir := filepath.Join(os.TempDir(), "veche-ondisk-"+name)
	c, err := openCounters(dir + ".db")
	if err != nil {
		return err
	}
	defer c.Close() // after the node, which uses it
	n, err := veche.Open(dir, name, peers, c)
	if err != nil {
		return err
	}
	for lines := bufio.NewScanner(os.Stdin); lines.Scan(); {
		count, err := ask(ctx, n, c, lines.Text())
		fmt.Printf("%v, error: %v\n", count, err)
	}
	return n.Close(ctx)
}

// ask carries out a line of input.
func ask(ctx context.Context, n *veche.Node, c *counters, line string) (count any, err error) {
	if key, add := strings.CutPrefix(line, "+"); add {
		return n.Propose(ctx, []byte(key))
	}
	if err := n.Read(ctx, func() { count, err = c.get(line) }); err != nil {
		return nil, err
	}
	return count, err
}
