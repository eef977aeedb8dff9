package iceberg

import (
	"bytes"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"strconv"

	lib "github.com/apache/iceberg-go"

	"github.com/fathom-train/fathom/worker/dataset/internal/decimal"
)

// writtenType is a type of a schema, as far as it leads to fields. A primitive type is a string, and has none of this.
type writtenType struct {
	Element *writtenType
	Fields  []struct {
		ID      int
		Type    writtenType
		Default json.RawMessage `json:"initial-default"`
	}
}

// UnmarshalJSON implements json.Unmarshaler.
func (t *writtenType) UnmarshalJSON(text []byte) error {
	if !bytes.HasPrefix(text, []byte("{")) {
		return nil
	}
	type plain writtenType
	return json.Unmarshal(text, (*plain)(t))
}

// initialDefaults returns the default values of a metadata file by field id. A field has the same default in all schemas.
func initialDefaults(metadata []byte) (map[int]json.RawMessage, error) {
	if !bytes.Contains(metadata, []byte("initial-default")) { // which saves decoding it again
		return nil, nil
	}
	var written struct{ Schemas []writtenType }
	if err := json.Unmarshal(metadata, &written); err != nil {
		return nil, fmt.Errorf("its metadata cannot be read: %w", err)
	}
	all := map[int]json.RawMessage{}
	for open := written.Schemas; len(open) > 0; open = open[1:] {
		if element := open[0].Element; element != nil {
			open = append(open, *element)
		}
		for _, f := range open[0].Fields {
			if len(f.Default) > 0 && string(f.Default) != "null" {
				all[f.ID] = f.Default
			}
			open = append(open, f.Type)
		}
	}
	return all, nil
}

// addDefaults notes the values of some columns, and of those below them, in the files that are older than they are. within is the
// innermost struct around them that is null in a file without it, or the empty text.
func (t *Table) addDefaults(m *Metadata, within string, fields []lib.NestedField) error {
	for _, f := range fields {
		name := t.names[f.ID]
		written, has := m.defaults[f.ID]
		if _, plain := f.Type.(lib.PrimitiveType); plain && has {
			text, err := defaultText(f.Type, written)
			if err != nil {
				return fmt.Errorf("its metadata are damaged: the default value of the column %q: %w", name, err)
			}
			t.defaults[name] = text
			t.Within[name] = within
		}
		inner := name
		if has { // a struct with a default value is never null for its age
			inner = within
		}
		if err := t.addDefaults(m, inner, members(f.Type)); err != nil {
			return err
		}
	}
	return nil
}

// defaultText spells a value of the schema's JSON as a text file would.
func defaultText(typ lib.Type, written json.RawMessage) (string, error) {
	text := string(written)
	if written[0] == '"' {
		if err := json.Unmarshal(written, &text); err != nil {
			return "", err
		}
	}
	switch typ.(type) {
	case lib.BinaryType, lib.FixedType:
		raw, err := hex.DecodeString(text)
		return string(raw), err
	case lib.Float32Type, lib.Float64Type:
		x, err := decimal.Declared(text, 64)
		return strconv.FormatFloat(x, 'f', -1, 64), err
	}
	return text, nil
}
