package dataset

import (
	"strings"
	"testing"

	"github.com/fathom-train/fathom/proto/job"
)

func TestColumnsOfSparseFiles(t *testing.T) {
	t.Parallel()
	const libsvm, libffm = "1 qid:4 1:30 77:0.5 # 5:5\n0 1:20 205:1\n", "1 0:7:1 1:3:0.5 1:9:2\n0 0:8:1 2:5:1\n"
	keyed := func(column, key string) job.Field {
		return job.Field{Name: "f" + key, Column: column, Key: key, Type: "numeric"}
	}
	for _, c := range []struct {
		format, text string
		fields       []job.Field
		want         string
	}{
		{"libsvm", libsvm, []job.Field{keyed("*", "1")}, "* *.1 *.205 *.77"},
		{"libsvm", libsvm, []job.Field{keyed("*", "1"), {Name: "rest", Column: "*"}}, "*"},
		{"libsvm", libsvm, []job.Field{{Name: "low", Column: "1-100"}}, "* *.205 1-100"},
		{"libffm", libffm, []job.Field{{Name: "ids", Column: "0"}, keyed("1", "3")}, "0 1 1.3 1.9 2"},
	} {
		d := filesOf(t, c.format, map[string]string{"train.txt": c.text})
		d.Fields = c.fields
		if got, err := Columns(t.Context(), d); err != nil || strings.Join(got, " ") != c.want {
			t.Errorf("the columns are %q and %v, want %s", got, err, c.want)
		}
	}
}
