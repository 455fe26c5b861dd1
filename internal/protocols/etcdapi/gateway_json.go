package etcdapi

import (
	"bufio"
	"bytes"

	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
)

// jsonOptions are etcd's: names as in the .proto files, and no empty fields.
var jsonOptions = protojson.MarshalOptions{UseProtoNames: true}

// writeJSON writes a message as protojson does, but holds the text of only one small part or one
// value at a time.
func writeJSON(w *bufio.Writer, m protoreflect.Message) error {
	if proto.Size(m.Interface()) <= bulkAnswer {
		text, err := jsonOptions.MarshalAppend(w.AvailableBuffer(), m.Interface())
		if err == nil {
			_, err = w.Write(text)
		}
		return err
	}
	_ = w.WriteByte('{') // w keeps an error, and returns it again
	fields, comma := m.Descriptor().Fields(), ""
	for i := range fields.Len() {
		if f := fields.Get(i); m.Has(f) {
			_, _ = w.WriteString(comma)
			comma = ","
			if err := writeField(w, m, f); err != nil {
				return err
			}
		}
	}
	return w.WriteByte('}')
}

// writeField writes the name and the value of a field of m.
func writeField(w *bufio.Writer, m protoreflect.Message, f protoreflect.FieldDescriptor) error {
	if f.Message() == nil || f.IsMap() {
		alone := m.New()
		alone.Set(f, m.Get(f))
		text, err := jsonOptions.Marshal(alone.Interface())
		if err == nil {
			_, err = w.Write(bytes.TrimSuffix(bytes.TrimPrefix(text, []byte("{")), []byte("}")))
		}
		return err
	}
	_, _ = w.WriteString(`"` + f.TextName() + `":`)
	if !f.IsList() {
		return writeJSON(w, m.Get(f).Message())
	}
	list, before := m.Get(f).List(), byte('[')
	for i := range list.Len() { // at least one, since the field is set
		_ = w.WriteByte(before)
		before = ','
		if err := writeJSON(w, list.Get(i).Message()); err != nil {
			return err
		}
	}
	return w.WriteByte(']')
}
