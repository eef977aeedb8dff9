//go:build linux

package e2e

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"golang.org/x/text/encoding/charmap"

	"github.com/fathom-train/fathom/e2e/internal/tier"
)

// accented is the file of a day in which the ids of the users have a letter beyond ASCII, in UTF-8 and in windows-1252.
func accented(t *testing.T, day int) (utf8, latin string) {
	t.Helper()
	utf8 = strings.ReplaceAll(dayOf(day), ",u", ",ü")
	utf8 = strings.Replace(utf8, ",üser", ",user", 1)
	latin, err := charmap.Windows1252.NewEncoder().String(utf8)
	if err != nil {
		t.Fatal(err)
	}
	return utf8, latin
}

// Releases that guessed windows-1252 made the same model of such a file as of its text in UTF-8, with no encoding in its job.
func TestAModelWithoutAnEncodingScoresFilesInOne(t *testing.T) {
	tier.CI(t)
	t.Parallel()
	utf8, latin := accented(t, 1)
	utf8File := writeFile(t, "day1.csv", utf8)
	latinFile := writeFile(t, "day1.csv", latin)
	job := writeFile(t, "clicks.yaml", followedJob)
	guessed := start(t, nil, "run", job, "--set", "data.root="+filepath.Dir(utf8File))
	named := start(t, nil, "run", job, "--set", "data.root="+filepath.Dir(latinFile), "--set", "data.encoding=windows-1252")
	if got, want := named.Result(limit).ModelHash, guessed.Result(limit).ModelHash; got != want {
		t.Errorf("the model is %s with the encoding, and %s in UTF-8", got, want)
	}
	predict := []string{"predict", "--model", guessed.Workdir, "--data"}
	want, _ := cli(t, 0, append(predict, utf8File)...)
	if got, _ := cli(t, 0, append(predict, latinFile, "--encoding", "windows-1252")...); got != want {
		t.Error("the scores differ between the encodings")
	}
	if _, said := cli(t, 64, append(predict, latinFile)...); !strings.Contains(said, "day1.csv:2: the text is not UTF-8") || !strings.Contains(said, "--encoding") {
		t.Errorf("without the encoding, predict says: %s", said)
	}
	cli(t, 0, "export", "--model", guessed.Workdir, "--format", "onnx", "--values", latinFile, "--encoding", "windows-1252", "--out", filepath.Join(t.TempDir(), "onnx"))
}

func TestAStoredFollowerGoesOnOnceItsJobNamesTheEncoding(t *testing.T) {
	tier.CI(t)
	t.Parallel()
	in := t.TempDir()
	workdir := t.TempDir()
	night := []string{"run", writeFile(t, "clicks.yaml", followedJob), "--follow", "--once", "--workdir", workdir, "--set", "data.root=" + in}
	write := func(file, text string) {
		t.Helper()
		if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	write(filepath.Join(in, "day1.csv"), dayOf(1))
	cli(t, 0, night...)
	first := newestHash(t, filepath.Join(workdir, "models"))

	write(filepath.Join(in, "day2.csv"), dayOf(2)+"1,\xfc1,i1\n")
	if stdout, stderr := cli(t, 65, night...); !strings.Contains(stdout+stderr, "day2.csv:2002: the text is not UTF-8") {
		t.Errorf("the follower does not name the line:\n%s%s", stdout, stderr)
	}

	stored := filepath.Join(workdir, "job.yaml")
	text, err := os.ReadFile(stored)
	if err != nil {
		t.Fatal(err)
	}
	edited := strings.Replace(string(text), "    format: csv\n", "    format: csv\n    encoding: windows-1252\n", 1)
	write(stored, edited)
	cli(t, 0, night...)
	if newestHash(t, filepath.Join(workdir, "models")) == first {
		t.Errorf("the second day has given no model with this job:\n%s", edited)
	}
}
