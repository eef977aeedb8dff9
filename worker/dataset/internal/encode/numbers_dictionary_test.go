package encode

import (
	"fmt"
	"testing"

	"github.com/apache/arrow/go/v17/arrow"
	"github.com/apache/arrow/go/v17/arrow/array"
	"github.com/apache/arrow/go/v17/arrow/memory"
)

func TestADictionaryOfNumbersGivesItsValues(t *testing.T) {
	typ := &arrow.DictionaryType{IndexType: arrow.PrimitiveTypes.Int8, ValueType: arrow.PrimitiveTypes.Int32}
	a, err := array.DictArrayFromJSON(memory.DefaultAllocator, typ, "[1, null, 0, 1]", "[20270101, 20270102]")
	if err != nil {
		t.Fatal(err)
	}
	values, err := new(Encoder).Floats(a)
	if got := fmt.Sprintf("%.0f", values); err != nil || got != "[20270102 NaN 20270101 20270102]" {
		t.Error(got, err)
	}
}
