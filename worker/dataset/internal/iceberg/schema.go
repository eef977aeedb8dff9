package iceberg

import (
	"encoding/json"
	"errors"
	"fmt"
	"slices"

	"github.com/apache/arrow/go/v17/arrow"
	lib "github.com/apache/iceberg-go"

	"github.com/fathom-train/fathom/worker/dataset/internal/parquet"
)

// nameMapping is the property that says what imported files call the columns.
const nameMapping = "schema.name-mapping.default"

// readSchema fills in the columns of the current schema.
func (t *Table) readSchema(m *Metadata) error {
	schema := m.OnlySchema
	if i := slices.IndexFunc(m.Schemas, func(s *lib.Schema) bool { return s.ID == m.CurrentSchema }); i >= 0 {
		schema = m.Schemas[i]
	}
	if schema == nil {
		return errors.New("its metadata are damaged: the current schema is missing")
	}
	var imported lib.NameMapping
	if text, ok := m.Properties[nameMapping]; ok {
		if err := json.Unmarshal([]byte(text), &imported); err != nil {
			return fmt.Errorf("its metadata are damaged: the name mapping: %w", err)
		}
	}
	t.formerNames = map[int][]string{}
	t.addFormerNames(imported)
	t.Types = map[string]arrow.DataType{}
	t.names = map[int]string{}
	t.defaults = map[string]string{}
	t.Mapping = t.addFields("", schema.Fields())
	t.Within = map[string]string{}
	return t.addDefaults(m, "", schema.Fields())
}

// addFormerNames notes what the columns are called in imported files, which have no field ids.
func (t *Table) addFormerNames(fields []lib.MappedField) {
	for _, f := range fields {
		if f.FieldID != nil {
			t.formerNames[*f.FieldID] = f.Names
		}
		t.addFormerNames(f.Fields)
	}
}

// addFields adds some columns and those below them, and returns their mapping.
func (t *Table) addFields(prefix string, fields []lib.NestedField) (all []parquet.Mapped) {
	for _, f := range fields {
		name := prefix + f.Name
		t.Columns = append(t.Columns, name)
		t.names[f.ID] = name
		if typ := arrowType(f.Type); typ != nil && prefix == "" {
			t.Types[name] = typ
		}
		m := parquet.Mapped{Name: f.Name, ID: int32(f.ID), Stored: t.formerNames[f.ID]}
		if len(t.formerNames) == 0 {
			m.Stored = []string{f.Name}
		}
		m.Fields = t.addFields(name+".", members(f.Type))
		all = append(all, m)
	}
	return all
}

// members returns the fields of a struct, or of the structs in a list.
func members(typ lib.Type) []lib.NestedField {
	switch typ := typ.(type) {
	case *lib.StructType:
		return typ.FieldList
	case *lib.ListType:
		return members(typ.Element)
	}
	return nil
}

var arrowTypes = map[string]arrow.DataType{
	"int":            arrow.PrimitiveTypes.Int32,
	"long":           arrow.PrimitiveTypes.Int64,
	"float":          arrow.PrimitiveTypes.Float32,
	"double":         arrow.PrimitiveTypes.Float64,
	"boolean":        arrow.FixedWidthTypes.Boolean,
	"string":         arrow.BinaryTypes.String,
	"binary":         arrow.BinaryTypes.Binary,
	"date":           arrow.FixedWidthTypes.Date32,
	"timestamp":      &arrow.TimestampType{Unit: arrow.Microsecond},
	"timestamptz":    arrow.FixedWidthTypes.Timestamp_us,
	"timestamp_ns":   &arrow.TimestampType{Unit: arrow.Nanosecond},
	"timestamptz_ns": arrow.FixedWidthTypes.Timestamp_ns,
}

// arrowType returns nil for a type that only the files tell.
func arrowType(typ lib.Type) arrow.DataType {
	if d, ok := typ.(lib.DecimalType); ok {
		return &arrow.Decimal128Type{Precision: int32(d.Precision()), Scale: int32(d.Scale())}
	}
	return arrowTypes[typ.Type()]
}
