// Package redact removes quoted data from the coordinator's answers. Errors, notices and reasons may quote a job's records, and
// reach many members of an answer. So all of its texts are cut with identity.WithoutData, and a new member needs no thought.
package redact

import (
	"bytes"
	"encoding/json"

	"google.golang.org/protobuf/reflect/protoreflect"

	"github.com/fathom-train/fathom/proto/identity"
)

// Message cuts all strings of a message in place.
func Message(m protoreflect.Message) {
	for field, value := range m.Range {
		switch {
		case field.IsMap(): // they have only numbers
		case field.IsList():
			list := value.List()
			for i := range list.Len() {
				list.Set(i, cutValue(list.Get(i)))
			}
		default:
			m.Set(field, cutValue(value))
		}
	}
}

func cutValue(value protoreflect.Value) protoreflect.Value {
	switch v := value.Interface().(type) {
	case string:
		return protoreflect.ValueOfString(identity.WithoutData(v))
	case protoreflect.Message:
		Message(v)
	}
	return value
}

// JSON returns a JSON text with all its string values cut.
func JSON(text []byte) ([]byte, error) {
	var value any
	decoder := json.NewDecoder(bytes.NewReader(text))
	decoder.UseNumber()
	if err := decoder.Decode(&value); err != nil {
		return nil, err
	}
	return json.Marshal(cutJSON(value))
}

func cutJSON(value any) any {
	switch v := value.(type) {
	case string:
		return identity.WithoutData(v)
	case []any:
		for i, element := range v {
			v[i] = cutJSON(element)
		}
	case map[string]any:
		for name, member := range v {
			v[name] = cutJSON(member)
		}
	}
	return value
}
