package engine

import (
	"errors"
	"io"
	"os"
	"path/filepath"
)

// copyPiece is how much Copy copies between two reports.
const copyPiece = 8 << 20

// Copy makes a durable directory with the values of another, whose Engine must be closed. Afterwards either
// can be used without the other. The large files never change, so they are linked if the file system can.
// progress is called with bytes, and its error ends the call. The caller syncs the parent of to.
func Copy(from, to string, progress func(done, total int64) error) error {
	entries, err := os.ReadDir(from)
	if err != nil {
		return err
	}
	if err := os.Mkdir(to, 0o700); err != nil {
		return err
	}
	var rest []string
	var done, total int64
	for _, e := range entries {
		info, err := e.Info()
		if err != nil {
			return err
		}
		name, kind := e.Name(), filepath.Ext(e.Name())
		switch {
		case e.IsDir(), name == "LOCK":
		case (kind == ".sst" || kind == blobSuffix || kind == asideSuffix) && os.Link(filepath.Join(from, name), filepath.Join(to, name)) == nil:
		default:
			rest, total = append(rest, name), total+info.Size()
		}
	}
	for _, name := range rest {
		err := CopyFile(filepath.Join(from, name), filepath.Join(to, name), func(n int64) error {
			done += n
			return progress(done, total)
		})
		if err != nil {
			return err
		}
	}
	dir, err := os.Open(to)
	if err != nil {
		return err
	}
	return errors.Join(dir.Sync(), dir.Close())
}

// CopyFile makes a durable copy of a file. copied is called with the bytes of each piece, and its error ends the call.
func CopyFile(from, to string, copied func(int64) error) error {
	in, err := os.Open(from)
	if err != nil {
		return err
	}
	defer in.Close()
	out, err := os.OpenFile(to, os.O_CREATE|os.O_EXCL|os.O_WRONLY, 0o600)
	if err != nil {
		return err
	}
	for n := int64(copyPiece); n == copyPiece && err == nil; {
		if n, err = io.Copy(out, io.LimitReader(in, copyPiece)); err == nil {
			err = copied(n)
		}
	}
	if err == nil {
		err = out.Sync()
	}
	return errors.Join(err, out.Close())
}
