package dataset

import (
	"errors"
	"math"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"golang.org/x/text/encoding/charmap"

	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/worker/dataset/internal/source"
)

// reading is a job by today's rules with the fields user and tags.
func reading(format string) job.Data {
	return job.Data{Format: format, Rules: job.RulesNormal, Fields: []job.Field{{Name: "user"}, {Name: "tags", Separator: "|"}}}
}

// TestFilesAsProgramsWriteThem: the same table in many spellings gives the same samples,
// and a notice where somebody should know.
func TestFilesAsProgramsWriteThem(t *testing.T) {
	t.Parallel()
	const clean = "label,user,tags\n1,17,a|b\n0,Z\u00fcrich,c\n1,,b\n0,\"x, y\",a\n"
	latin, err := charmap.Windows1252.NewEncoder().String(clean)
	if err != nil {
		t.Fatal(err)
	}
	s, err := openText(t, clean, reading("csv"))
	if err != nil {
		t.Fatal(err)
	}
	want := all(t, s, "train")
	if n := s.Notices(); len(n) > 0 {
		t.Errorf("a clean file has notices: %v", n)
	}
	replace := func(pairs ...string) string { return strings.NewReplacer(pairs...).Replace(clean) }
	for name, c := range map[string]struct {
		text   string
		change func(*job.Data)
		notice string
	}{
		"whole numbers as floats": {text: replace("17", "17.0")},
		"exponents":               {text: replace("17", "1.7e+01")},
		"labels as floats":        {text: replace("\n1,", "\n1.000000,", "\n0,", "\n0.0,")},
		"labels as bools":         {text: replace("\n1,", "\nTrue,", "\n0,", "\nFALSE,")},
		"labels with signs":       {text: replace("\n1,", "\n+1,", "\n0,", "\n-1,")},
		"other labels":            {text: replace("\n1,", "\nyes,", "\n0,", "\nno,"), change: func(d *job.Data) { d.PositiveLabel = "yes" }},
		"labels like conditions":  {text: replace("\n1,", "\n<30,", "\n0,", "\n>30,"), change: func(d *job.Data) { d.PositiveLabel = "<30" }},
		"a text among numbers":    {text: replace("\n1,", "\n<30,", "\n0,", "\n12,"), change: func(d *job.Data) { d.PositiveLabel = "= <30" }},
		"ratings":                 {text: replace("\n1,", "\n4.5,", "\n0,", "\n3,"), change: func(d *job.Data) { d.PositiveLabel = ">= 4" }},
		"missing values":          {text: replace("1,,b", "1,NULL,b|NaN| ")},
		"another missing value":   {text: replace("1,,b", "1,?,b"), change: func(d *job.Data) { d.Missing = []string{"?"} }},
		"spaces":                  {text: replace(",", ", ", "|", " | ", "\"x, y", "\"x, y")},
		"spaces around quotes":    {text: replace(`"x, y"`, ` "x, y" `)},
		"separate accents":        {text: replace("\u00fc", "u\u0308")},
		"CRLF":                    {text: replace("\n", "\r\n")},
		"CR":                      {text: replace("\n", "\r")},
		"no last line break":      {text: strings.TrimSuffix(clean, "\n")},
		"byte order mark":         {text: "\ufeff" + clean},
		"marks everywhere":        {text: "\ufeff\ufeff" + replace("\n1,17", "\n\ufeff1,17")},
		"quotes around all":       {text: "\ufeff" + `"label","user","tags"` + "\n" + `"1","17","a|b"` + "\n" + `"0","Zürich","c"` + "\n" + `"1","","b"` + "\n" + `"0","x, y","a"`},
		"the delimiter in front":  {text: "sep=;\r\n" + replace(",", ";", "x, y", "x, y")},
		"semicolons":              {text: replace(",", ";", "x, y", "x, y")},
		"names in another case":   {text: replace("label,user,tags", "Label,USER ,\u00a0tags")},
		"rows of separators":      {text: replace("1,,b", ",,\n1,,b") + ",,\r\n , ,\n\n   \n\x1a", notice: "train.txt:4: 3 rows have nothing but separators"},
		"joined files":            {text: replace("\n1,,b", "\r\n\ufefflabel,user,tags\r\n1,,b")},
		"windows-1252":            {text: latin, change: func(d *job.Data) { d.Encoding = "windows-1252" }},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			text := c.text
			if strings.Contains(name, "semicolons") || strings.Contains(name, "delimiter") {
				text = strings.ReplaceAll(text, "x; y", "x, y")
			}
			if name == "spaces" {
				text = strings.ReplaceAll(text, "x,  y", "x, y")
			}
			d := reading("csv")
			if c.change != nil {
				c.change(&d)
			}
			s, err := openText(t, text, d)
			if err != nil {
				t.Fatal(err)
			}
			if got := all(t, s, "train"); !same(want, got) {
				t.Errorf("other samples than those of the clean file: %s", cmp.Diff(want, got))
			}
			checkNotices(t, s, c.notice)
		})
	}
}

// checkNotices wants one notice that ends as given after the folder, or none.
func checkNotices(t *testing.T, s *Set, want string) {
	t.Helper()
	n := s.Notices()
	if want == "" && len(n) > 0 || want != "" && (len(n) != 1 || !strings.Contains(n[0].String(), want)) {
		t.Errorf("notices %v, want %q", n, want)
	}
}

func TestTabsQuoteNothing(t *testing.T) {
	t.Parallel()
	d := reading("tsv")
	d.Fields = fields("query", "user")
	const text = "label\tquery\tuser\n1\t\"cheap flights\tu1\n0\tred shoes\tu2\n1\t\"nike 42\"\tu3\n"
	s, err := openText(t, text, d)
	if err != nil {
		t.Fatal(err)
	}
	if got := all(t, s, "train"); got.N != 3 || got.Keys[0] != keys("query", `"cheap flights`)[0] || got.Keys[4] != keys("query", `"nike 42"`)[0] {
		t.Errorf("%d rows, want 3 with the quotes in their values", got.N)
	}
	checkNotices(t, s, "")

	d.Quotes = job.QuotesDouble
	if s, err = openText(t, text, d); err == nil {
		checkNotices(t, s, "quoted value spans")
	} else if !strings.Contains(err.Error(), "a quoted value is followed by") {
		t.Error(err)
	}

	// A header in quotes tells that the program quotes values.
	d.Quotes = job.QuotesNone
	s, err = openText(t, "\"label\"\t\"query\"\t\"user\"\n1\t\"red \"\"hot\"\"\"\tu1\n", d)
	if err != nil {
		t.Fatal(err)
	}
	if got := all(t, s, "train"); got.Keys[0] != keys("query", `red "hot"`)[0] {
		t.Error("quotes are part of the values though the names have some")
	}
}

// TestStrayQuotesAreSaid: whoever loses rows to a quote is told where.
func TestStrayQuotesAreSaid(t *testing.T) {
	t.Parallel()
	d := reading("csv")
	d.Fields = fields("user", "tags")
	for text, want := range map[string]string{
		"label,user,tags\n1,\"a,x\n0,b,y\n0,c,z\n1,d\",x\n":                  "train.txt:2: 1 quoted value spans up to 4 lines",
		"label,user,tags\n1,\"I came, saw,\nand went,\nhome\",x\n":           "",
		"label,user,tags\n1,\"a\nb\nc\nd\ne\",x\n0,\"a\nb\nc\nd\ne\nf\",x\n": "train.txt:2: 2 quoted values span up to 6 lines: set data.quotes to none",
	} {
		for _, rules := range []int{job.RulesFirst, job.RulesNormal} {
			d.Rules = rules
			s, err := openText(t, text, d)
			if err != nil {
				t.Fatal(err)
			}
			checkNotices(t, s, want)
		}
	}
}

func TestLongListsAreSaidAndCutAtEitherEnd(t *testing.T) {
	t.Parallel()
	svm := strings.NewReplacer("|", ":1 ", ",", " ")
	for _, format := range []string{"csv", "libsvm"} {
		text := "label,tags\n1,1|2|3|4|5\n0,1|2\n1,6|7|8|9\n"
		d := reading(format)
		d.Fields = []job.Field{{Name: "tags", Separator: "|", MaxValues: 3, Pooling: "sum"}}
		if format == "libsvm" {
			text, d.Fields[0].Separator = svm.Replace(strings.ReplaceAll(strings.TrimPrefix(text, "label,tags\n"), "\n", "|\n")), ""
		}
		s, err := openText(t, text, d)
		if err != nil {
			t.Fatal(err)
		}
		if diff := cmp.Diff(keys("tags", "1", "2", "3", "1", "2", "6", "7", "8"), all(t, s, "train").Keys); diff != "" {
			t.Errorf("%s: %s", format, diff)
		}
		checkNotices(t, s, "field tags: 2 rows have more than 3 values, up to 2 of the last are left out")
		d.Fields[0].KeepValues = job.KeepLast
		if s, err = openText(t, text, d); err != nil {
			t.Fatal(err)
		}
		if diff := cmp.Diff(keys("tags", "3", "4", "5", "1", "2", "7", "8", "9"), all(t, s, "train").Keys); diff != "" {
			t.Errorf("%s: %s", format, diff)
		}
		checkNotices(t, s, "field tags: 2 rows have more than 3 values, up to 2 of the first are left out")
	}
}

func TestSparseFilesAsProgramsWriteThem(t *testing.T) {
	t.Parallel()
	for name, text := range map[string]string{
		"comments": "# Generated by dump_svmlight_file\n# Column indices are one-based\n#\n\n1 1:0.5 # id7\n0 2:1\n",
		"signs":    "+1 1:0.5\n-1 2:1\n",
		"floats":   "1.000000 1:0.5 \n0.000000 2:1\t\n",
		"queries":  "1 qid:1 1:0.5\r\n0 qid:1 2:1\r\n",
		"spaces":   "  \n 1  1:0.5\n\t0 2:1\n\n",
	} {
		d := reading("libsvm")
		d.Fields = []job.Field{{Name: "x", Column: "*", Pooling: "sum"}}
		s, err := openText(t, text, d)
		if err != nil {
			t.Errorf("%s: %v", name, err)
			continue
		}
		b := all(t, s, "train")
		if diff := cmp.Diff([]float32{1, 0}, b.Labels) + cmp.Diff(keys("x", "1", "2"), b.Keys) + cmp.Diff([]float32{0.5, 1}, b.Weights); diff != "" {
			t.Errorf("%s: %s", name, diff)
		}
		checkNotices(t, s, "")
	}
}

func TestNumbersAsPeopleWriteThem(t *testing.T) {
	t.Parallel()
	d := rules2
	d.Fields = []job.Field{{Name: "x", Type: "numeric"}}
	s, err := openText(t, "label,x\n1, 1.5 \n0,NULL\n1,True\n0,\\N\n1,-2e3\n0,+4\n", d)
	if err != nil {
		t.Fatal(err)
	}
	if diff := cmp.Diff([]float32{1.5, 1, 1, 1, -2000, 4}, all(t, s, "train").Weights); diff != "" {
		t.Error(diff)
	}
	d.Missing = []string{"-1", "NA"}
	if s, err = openText(t, "label,x\n1,-1.0\n0,NA\n1,2\n", d); err != nil {
		t.Fatal(err)
	}
	h := s.schema.Fields[0].Hash
	if b := all(t, s, "train"); b.Keys[0] != h.Missing() || b.Keys[1] != h.Missing() || b.Keys[2] != h.Value() {
		t.Error("-1 and NA are values though the job says that they mean none")
	}
}

func TestUnusualInputIsNamed(t *testing.T) {
	t.Parallel()
	one := fields("f")
	number := []job.Field{{Name: "f", Type: "numeric"}}
	for _, c := range []struct {
		text   string
		change func(*job.Data)
		want   string
	}{
		{"label|f\n1|a\n", nil, `train.txt:1: the columns are separated by vertical bars: set data.delimiter to "|"`},
		{"Clicks of May,\n,\nlabel,f\n1,a\n", nil, `train.txt:1: the first line must have the names of the columns, and begins with "Clicks of May"`},
		{"label\tf\n1\ta\n", nil, `train.txt:1: the columns are separated by tabs: set data.format to tsv`},
		{"label,f\n1,a\n", func(d *job.Data) { d.Format = "tsv" }, `the columns are separated by commas: set data.format to csv`},
		{"PK\x03\x04 label,f\n", nil, "a ZIP archive or a workbook"},
		{"label,f\n1,a\n-1,b\n0,c\n", nil, "train.txt:3:1: labels are -1 here and 0 at "},
		{"label,f\nmaybe,a\n", nil, `train.txt:2:1: label is "maybe", want 0 or 1; data.positive_label can name`},
		{"label,f\n,a\n", nil, `train.txt:2:1: the label is missing`},
		{"label,f\nno,a\nNO,b\nno,a\n", func(d *job.Data) { d.PositiveLabel = "Yes" }, `no label of data.train is 1 by data.positive_label, "Yes" (there are: "no", "NO")`},
		{"label,f\nno,a\n", func(d *job.Data) { d.PositiveLabel = "NULL" }, `data.positive_label is "NULL", which means that a label is missing`},
		{"label,f\ngood,a\n4,b\n", func(d *job.Data) { d.PositiveLabel = "> 3" }, `train.txt:2:1: "good" of numeric field "label" is not a finite number`},
		{"label,f\ngood,a\n", func(d *job.Data) { d.PositiveLabel = "> 3" }, `no label of data.train is 1 by data.positive_label, "> 3" (there are: "good")`},
		{"label,f\n<30,a\n45,b\n", func(d *job.Data) { d.PositiveLabel = "<30" }, `write it as "= <30"`},
		{"label,f\n" + strings.Repeat("45,a\n", 8192) + "NO,b\n", func(d *job.Data) { d.PositiveLabel = "<30" }, `labels are texts here and numbers at`},
		{"label,f\n1,NA\n", func(d *job.Data) { d.Fields = number }, `train.txt:2:3: "NA" of numeric field "f" is not a finite number; if it means that there is none, list it in data.missing`},
		{"label,f\n1,\"1,5\"\n", func(d *job.Data) { d.Fields = number }, `"1,5" of numeric field "f" is not a finite number, such as 1234.5`},
		{"label,f,F\n1,a,b\n", func(d *job.Data) { d.Fields = fields("f", "f ") }, `column "f" is read under two names`},
	} {
		d := rules2
		d.Fields = one
		if c.change != nil {
			c.change(&d)
		}
		_, err := openText(t, c.text, d)
		if input := (*InputError)(nil); !errors.As(err, &input) || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%q: error\n%v, want\n%s", c.text, err, c.want)
		}
	}
}

// TestEveryRecordIsScored: labels are not needed, and an empty cell is a record where it
// is the only one.
func TestEveryRecordIsScored(t *testing.T) {
	t.Parallel()
	nan := float32(math.NaN())
	for _, c := range []struct {
		format, text string
		labels       []float32
		notice       string
	}{
		{"csv", "user\r\nu0\r\n\r\nu9\r\n", []float32{nan, nan, nan}, ""},
		{"csv", "user\nu0\n\"\"\n\n", []float32{nan, nan, nan}, ""},
		{"csv", "label,user\n,u0\n,u9\n", []float32{nan, nan}, ""},
		{"csv", "label,user\n1,u0\n,u9\nNULL,u1\n", []float32{1, nan, nan}, "2 records have no label"},
		{"libsvm", "1:1\n1 1:1\n2:1\n", []float32{nan, 1, nan}, "2 records have no label"},
	} {
		for _, rules := range []int{job.RulesFirst, job.RulesNormal} {
			if strings.Contains(c.text, "NULL") {
				rules = job.RulesNormal
			}
			d := job.Data{Format: c.format, Rules: rules, Fields: fields("user"), Root: t.TempDir(), Test: []string{"new"}}
			write(t, d.Root, "new", c.text)
			s, err := OpenScoring(t.Context(), d, "test", quiet())
			if err != nil {
				t.Errorf("%q: %v", c.text, err)
				continue
			}
			if diff := cmp.Diff(c.labels, all(t, s, "test").Labels, cmp.Comparer(func(a, b float32) bool { return a == b || a != a && b != b })); diff != "" {
				t.Errorf("%q: %s", c.text, diff)
			}
			if labelled := c.notice != ""; s.Labelled() != labelled {
				t.Errorf("%q: labelled is %v", c.text, s.Labelled())
			}
			checkNotices(t, s, c.notice)
			s.Close()
		}
	}
}

// TestNewRulesChangeNoOrdinaryValue: data that were read right before keep their digest.
func TestNewRulesChangeNoOrdinaryValue(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	rows := tableRows(2000)
	write(t, dir, "t.csv", tableText(rows, ','))
	writeArrow(t, filepath.Join(dir, "t.arrow"), false, cut(tableRecord(rows), source.BlockRows))
	for _, format := range []string{"csv", "arrow"} {
		d := job.Data{Root: dir, Format: format, Train: []string{"t." + format}, Fields: tableFields}
		before := open(t, d)
		d.Rules = job.RulesNormal
		now := open(t, d)
		if before.Digest() != now.Digest() {
			t.Errorf("%s: digest %s, before %s", format, now.Digest(), before.Digest())
		}
		checkNotices(t, now, "field price: its numbers are up to 187 and go into the model as they are: set transform to quantile, log or bucket")
	}
}

var rules2 = job.Data{Format: "csv", Rules: job.RulesNormal}
