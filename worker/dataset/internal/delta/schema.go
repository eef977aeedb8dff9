package delta

import (
	"cmp"
	"encoding/json"
	"fmt"
	"strings"

	"github.com/apache/arrow/go/v17/arrow"

	"github.com/fathom-train/fathom/worker/dataset/internal/parquet"
)

// readSchema fills in what the metadata say about the columns.
func (t *Table) readSchema(m *metadata) error {
	mode := strings.ToLower(cmp.Or(m.Configuration["delta.columnMapping.mode"], "none"))
	if mode != "none" && mode != "name" && mode != "id" {
		return unsupported(fmt.Sprintf("column mapping by %q", mode))
	}
	var schema any
	if err := json.Unmarshal([]byte(m.SchemaString), &schema); err != nil {
		return fmt.Errorf("its log is damaged: the schema: %w", err)
	}
	t.PartitionColumns, t.Types = m.PartitionColumns, map[string]arrow.DataType{}
	t.Renames = mode != "none"
	t.Mapping = t.addFields("", schema, mode == "id")
	return nil
}

// addFields adds the columns below a type of the schema, through structs and arrays, and returns their mapping.
func (t *Table) addFields(prefix string, typ any, byID bool) (all []parquet.Mapped) {
	nested, _ := typ.(map[string]any)
	if element, ok := nested["elementType"]; ok {
		return t.addFields(prefix, element, byID)
	}
	fields, _ := nested["fields"].([]any)
	for _, f := range fields {
		field, _ := f.(map[string]any)
		name, _ := field["name"].(string)
		about, _ := field["metadata"].(map[string]any)
		stored, _ := about["delta.columnMapping.physicalName"].(string)
		if stored == "" || !t.Renames {
			stored = name
		}
		t.Columns = append(t.Columns, prefix+name)
		if plain, ok := field["type"].(string); ok && prefix == "" {
			t.Types[name] = arrowType(plain)
		}
		m := parquet.Mapped{Name: name, Stored: []string{stored}, Fields: t.addFields(prefix+name+".", field["type"], byID)}
		if id, _ := about["delta.columnMapping.id"].(float64); byID {
			m.ID = int32(id)
		}
		all = append(all, m)
	}
	return all
}

// StoredName returns the name that a top-level column has in partition values and folders.
func (t *Table) StoredName(column string) string {
	for _, m := range t.Mapping {
		if t.Renames && strings.EqualFold(m.Name, column) {
			return m.Stored[0]
		}
	}
	return column
}

var arrowTypes = map[string]arrow.DataType{
	"byte": arrow.PrimitiveTypes.Int8, "short": arrow.PrimitiveTypes.Int16, "integer": arrow.PrimitiveTypes.Int32, "long": arrow.PrimitiveTypes.Int64,
	"float": arrow.PrimitiveTypes.Float32, "double": arrow.PrimitiveTypes.Float64, "boolean": arrow.FixedWidthTypes.Boolean,
	"string": arrow.BinaryTypes.String, "binary": arrow.BinaryTypes.Binary, "date": arrow.FixedWidthTypes.Date32,
	"timestamp": arrow.FixedWidthTypes.Timestamp_us, "timestamp_ntz": &arrow.TimestampType{Unit: arrow.Microsecond},
}

// arrowType returns nil for a type that it does not know.
func arrowType(name string) arrow.DataType {
	var d arrow.Decimal128Type
	if _, err := fmt.Sscanf(name, "decimal(%d,%d)", &d.Precision, &d.Scale); err == nil {
		return &d
	}
	return arrowTypes[name]
}
