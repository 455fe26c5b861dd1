package keyfile

import (
	"bytes"
	"encoding/binary"
	"strings"
	"unicode/utf16"
)

// Text returns a file in UTF-8, with "\n" between lines. It removes byte order marks, which are
// also in the middle of concatenated files, and the Ctrl-Z that Windows' copy appends.
func Text(file []byte) []byte {
	if len(file) == 0 {
		return file
	}
	text := string(file)
	switch {
	case len(file)%2 != 0:
	case bytes.HasPrefix(file, []byte{0xff, 0xfe}):
		text = fromUTF16(file, binary.LittleEndian)
	case bytes.HasPrefix(file, []byte{0xfe, 0xff}):
		text = fromUTF16(file, binary.BigEndian)
	}
	return []byte(strings.NewReplacer("\ufeff", "", "\r\n", "\n", "\r", "\n").Replace(strings.TrimSuffix(text, "\x1a")))
}

// fromUTF16 decodes a file. If a PEM block in ASCII was appended, decoding would turn that into
// a comment; then the file is returned as it is, to be refused as binary.
func fromUTF16(file []byte, order binary.ByteOrder) string {
	if bytes.Contains(file, []byte(dashes)) {
		return string(file)
	}
	units := make([]uint16, len(file)/2)
	for k := range units {
		units[k] = order.Uint16(file[2*k:])
	}
	return string(utf16.Decode(units))
}
