package dataset

import (
	"errors"
	"strings"
	"testing"

	"github.com/fathom-train/fathom/proto/job"
)

func TestTextThatIsNotUTF8IsRefusedAtItsLine(t *testing.T) {
	t.Parallel()
	const header = "label,user\n"
	many := strings.Repeat("0,a\n", 20_000)
	for name, c := range map[string]struct {
		format, encoding, text string
		line                   int
	}{
		"a value":               {"csv", "", header + "0,a\n1,Z\xfcrich\n0,\xe9\n", 3},
		"a later unit":          {"csv", "", header + "0,\"a\nb\"\n" + many + "1,\xe9\n" + many + "1,\xe9\n", 20_004},
		"the header":            {"csv", "", "\nlabel,user,gr\xf6\xdfe\n1,a,b\n", 2},
		"UTF-8 by name":         {"csv", "utf-8", header + "1,\xe9\n", 2},
		"UTF-8 by its mark":     {"csv", "windows-1252", "\ufeff" + header + "1,\xe9\n", 2},
		"UTF-16LE with no mark": {"csv", "", strings.Join(strings.Split(header, ""), "\x00") + "\x00", 1},
		"UTF-16BE with no mark": {"csv", "", "\x00" + strings.Join(strings.Split(header, ""), "\x00"), 1},
		"JSON Lines":            {"jsonl", "", "{\"label\": 1, \"user\": \"a\"}\n{\"label\": 1, \"user\": \"\xe9\"}\n", 2},
		"libsvm":                {"libsvm", "", "1 1:1\n0 \xe9:1\n", 2},
	} {
		d := job.Data{Format: c.format, Encoding: c.encoding, Rules: job.RulesDefault, Fields: fields("user"), MaxBadRecords: 100}
		_, err := openText(t, c.text, d)
		bad, ok := errors.AsType[*InputError](err)
		if !ok || !strings.HasSuffix(bad.File, "train.txt") || bad.Line != c.line || !strings.Contains(bad.Msg, "data.encoding") {
			t.Errorf("%s: %v, want line %d and the remedy", name, err, c.line)
		}
	}
}

func TestTheFirstRulesKeepBytesThatAreNotUTF8(t *testing.T) {
	t.Parallel()
	s, err := openText(t, "label,user\n1,Z\xfcrich\n", job.Data{Format: "csv", Rules: job.RulesFirst, Fields: fields("user")})
	if err != nil {
		t.Fatal(err)
	}
	if got := all(t, s, "train").Keys[0]; got != keys("user", "Z\xfcrich")[0] {
		t.Errorf("the key %v is not the hash of the file's bytes", got)
	}
}

func TestTheJobsEncodingAppliesToItsVectors(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	write(t, dir, "latin.csv", "item,v0\nZ\xfcrich,1\n")
	write(t, dir, "marked.csv", "\ufeffitem,v0\nZürich,1\n")
	if _, _, err := vectorsOf(t, withVectors(dir, job.Vectors{File: "latin.csv"})); err == nil || !strings.Contains(err.Error(), "latin.csv:2: the text is not UTF-8") {
		t.Errorf("without an encoding: %v", err)
	}
	for _, file := range []string{"latin.csv", "marked.csv"} {
		d := withVectors(dir, job.Vectors{File: file})
		d.Encoding = "windows-1252"
		if got, _, err := vectorsOf(t, d); err != nil || got[keys("item", "Zürich")[0]] == nil {
			t.Errorf("%s: vectors %v, error %v", file, got, err)
		}
	}
}
