//go:build !linux

package main

import (
	"context"
	"errors"
	"flag"
)

var errNeedsLinux = errors.New("the benchmark of PostgreSQL needs Linux")

type postgresBench struct{}

func newPostgresBench(*flag.FlagSet) *postgresBench { return nil }

func (*postgresBench) run(context.Context, tools) error { return errNeedsLinux }

func holdLock(context.Context, string) error { return errNeedsLinux }
