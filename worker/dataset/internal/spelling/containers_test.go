package spelling

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/fathom-train/fathom/worker/dataset/internal/decimal"
)

var printedMaps = []string{
	`{"a": 0.5, "b c": -2}`, `{'a': np.float64(0.5), 'b c': -2}`, `{a=0.5, b c=-2.0}`, `{a -> 0.5, b c -> -2}`, `"a"=>"0.5", "b c"=>"-2"`,
	`[('a', 0.5), ('b c', -2)]`, `[["a",0.5],["b c",-2]]`, `[{"key":"a","value":5e-1},{"key":"b c","value":-2}]`,
	`a:0.5|b c:-2`, `a=0.5; b c=-2;`, `a:0.5,b c:-2`, `a:0.5 b c:-2`,
}

func entries(text string, pair ...string) ([]Entry, bool) {
	n, isMap := ParseMap(text, pair)
	all, ok := n.Entries(decimal.Declared)
	return all, isMap && ok
}

func TestMapsAsProgramsPrintThem(t *testing.T) {
	want := map[string]string{"x:y:1 z:2": "[{x:y 1} {z 2}]", "a|b:2": "[{a 1} {b 2}]", `{"a":null}`: "[{a NaN}]", "{}": "[]", "1:2,3:4": "[{1 2} {3 4}]"}
	for _, sparse := range []string{"(262144,[7,99999],[0.5,2.0])", "SparseVector(262144, {7: 0.5, 99999: 2.0})"} {
		want[sparse] = "[{7 0.5} {99999 2}]"
	}
	want["(262144,[],[])"], want["(262144,[7],[1.0])"], want["SparseVector(9, {})"] = "[]", "[{7 1}]", "[]"
	for _, text := range printedMaps {
		want[text] = "[{a 0.5} {b c -2}]"
	}
	for text, written := range want {
		if got, ok := entries(text); !ok || fmt.Sprint(got) != written {
			t.Errorf("%s is read as %v, %v", text, got, ok)
		}
	}
	for _, text := range []string{"a:0,5|b:0,7", "a:0,5 b:0,7", "a:0,5 b:1", "a:0,5", "{a=0,5, b=1}", `{"a": 0.5`, `{"a": "x"}`, `{"a": {"b": 1}}`, "[1, 2]", "(262144,[1,2],[0.5])", "(262144,[1", `[('a', 1`} {
		if got, ok := entries(text); ok {
			t.Errorf("%s is read as %v", text, got)
		}
	}
}

func TestASparseMapNeedsOnePositionForEachNumber(t *testing.T) {
	for _, text := range []string{"(262144,[7],[0.5,2.0])", "(262144,[],[0.5])", "SparseVector(262144, [7], [0.5, 2.0])", "(262144,[7],[])"} {
		if got, ok := entries(text); ok {
			t.Errorf("%s is read as %v", text, got)
		}
	}
}

func TestVectorsAsProgramsPrintThem(t *testing.T) {
	for _, text := range []string{
		"[0.5, 0, -2]", "[ 0.5 0\r\n -2]", "{0.5,0,-2}", "(0.5, 0, -2)", "0.5|0|-2", "c(0.5, 0, -2)", "(3,[0,2],[0.5,-2])", "DenseVector([0.5, 0, -2])",
		"array([0.5, 0, -2], dtype=float32)", "tensor([0.5, 0, -2], device='cuda:0')", "[np.float32(0.5), np.float32(0), np.float32(-2)]",
		"[[0.5, 0, -2]]", "[0.5; 0; -2]", "0.5 0\t-2", `["0.5","0","-2"]`, "WrappedArray(0.5, 0, -2)", "[[0.5] [0] [-2]]", "np.array([0.5, 0, -2])",
	} {
		if got := ParseVector(text).Texts(); !slices.Equal(got, []string{"0.5", "0", "-2"}) {
			t.Errorf("%s is read as %q", text, got)
		}
	}
}

func TestBrokenVectorsHaveNoNumbers(t *testing.T) {
	for _, text := range []string{"[0.5, 1", "(3,[0,5],[0.5,-2])", "(3,[0,1],[0.5])", `{"a": 1}`, "[0.5, ..., 1]", "f(0.5)"} {
		if got, ok := ParseVector(text).Entries(decimal.Declared); ok {
			t.Errorf("%s is read as %v", text, got)
		}
	}
}

func TestOnlyAWholeCellIsWrittenOut(t *testing.T) {
	const sparse = `"(9999,[0],[1])"`
	if got := len(ParseVector(sparse).Items); got != 9999 {
		t.Errorf("a sparse vector in quotes has %d numbers", got)
	}
	for _, element := range []string{sparse, "[" + sparse + "]"} {
		text := "[" + strings.Repeat(element+",", 20) + "]"
		if got := len(ParseVector(text).Items); got > len(text) {
			t.Errorf("%d bytes with %s have become %d numbers", len(text), element, got)
		}
	}
}

func FuzzContainers(f *testing.F) {
	for _, text := range append(printedMaps, "(3,[0,5],[0.5,-2])") {
		f.Add(text)
	}
	f.Fuzz(func(t *testing.T, text string) {
		if all, _ := entries(text); len(all) > len(text) || len(ParseVector(text).Items) > len(text)+9999 {
			t.Errorf("%q has more items than it can hold", text)
		}
	})
}
