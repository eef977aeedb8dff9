package job

import (
	"bytes"
	"os"
	"path/filepath"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"
)

func isLeaf(t reflect.Type) bool {
	return t.Kind() != reflect.Struct && (t.Kind() != reflect.Slice || t.Elem().Kind() != reflect.Struct)
}

func TestEverySettingHasAnEntry(t *testing.T) {
	known := map[string]bool{}
	walkTypes(reflect.TypeFor[Job](), "", func(path string, typ reflect.Type) {
		known[path] = true
		if _, listed := settingAt(path); isLeaf(typ) && !listed {
			t.Errorf("%s: add it to settings (settings.go)", path)
		}
	})
	for path := range settings {
		if !known[path] {
			t.Errorf("%s is in settings, but no job has it", path)
		}
	}
}

// fill gives every setting below a value the nth of some values, and every list one element.
func fill(v reflect.Value, n int) {
	switch v.Kind() {
	case reflect.Pointer:
		v.Set(reflect.New(v.Type().Elem()))
		fill(v.Elem(), n)
	case reflect.Struct:
		for _, m := range members(v.Type()) {
			fill(v.Field(m.index), n)
		}
	case reflect.Slice:
		v.Set(reflect.MakeSlice(v.Type(), 1, 1))
		fill(v.Index(0), n)
	case reflect.Map:
		key, value := reflect.New(v.Type().Key()).Elem(), reflect.New(v.Type().Elem()).Elem()
		fill(key, n)
		fill(value, n)
		v.Set(reflect.MakeMap(v.Type()))
		v.SetMapIndex(key, value)
	case reflect.String:
		v.SetString(strings.Repeat("x", n))
	case reflect.Bool:
		v.SetBool(n%2 == 1)
	default:
		v.Set(reflect.ValueOf(n).Convert(v.Type()))
	}
}

// filledJob has every setting, and is not valid.
func filledJob() *Job {
	j := new(Job)
	fill(reflect.ValueOf(j).Elem(), 2)
	return j
}

// countsInDigest reports for each setting of a job whether another value changes the digest.
func countsInDigest(t *testing.T, j *Job) map[string]bool {
	text := j.JSON()
	digest := j.Digest()
	if !bytes.Equal(text, j.JSON()) {
		t.Error("Digest has changed the job")
	}
	counts := map[string]bool{}
	walkValues(reflect.ValueOf(j), "", func(path string, v reflect.Value) {
		if !isLeaf(v.Type()) {
			return
		}
		was := reflect.ValueOf(v.Interface())
		fill(v, 3)
		counts[pattern(path)] = j.Digest() != digest
		v.Set(was)
	})
	return counts
}

func TestTheDigestHasTheSettingsThatCount(t *testing.T) {
	roles := map[digestRole]string{alwaysCounts: "counts", neverCounts: "never counts", mayCount: "may count"}
	first := filledJob()
	first.Spec.From = nil
	first.Spec.Train.FinalStage = nil
	first.Spec.Data.Fields[0].Vectors.Digest = ""
	inFirst := countsInDigest(t, first)
	for path, counts := range countsInDigest(t, filledJob()) {
		got := neverCounts
		if other, has := inFirst[path]; has && other != counts {
			got = mayCount
		} else if counts {
			got = alwaysCounts
		}
		if s, _ := settingAt(path); s.digest != got {
			t.Errorf("%s %s in the digest, and settings says that it %s", path, roles[got], roles[s.digest])
		}
	}
}

func TestTheReferenceSaysWhatFathomWrites(t *testing.T) {
	saysFilledIn := regexp.MustCompile(`(?i)filled in|fills (it|them) in|Set by `)
	walkTypes(reflect.TypeFor[Job](), "", func(path string, _ reflect.Type) {
		s, _ := settingAt(path)
		says := saysFilledIn.MatchString(rules[path].doc)
		if says && s.writer == byUser {
			t.Errorf("%s: the reference says that fathom fills it in, and settings does not", path)
		}
		if !says && s.writer == byFathom && !filledIn(parentOf(path)) {
			t.Errorf("%s: the reference does not say that fathom fills it in", path)
		}
	})
}

// A job that is submitted again, or that continues a model, takes values from the stored job.
func TestFathomOverwritesNothingOfTheUsers(t *testing.T) {
	check := func(what string, given, result *Job) {
		for _, d := range differences(leaves(given), leaves(result)) {
			open := slices.ContainsFunc(given.Spec.Auto, func(path string) bool { return within(d.Path, "spec."+path) })
			if s, _ := settingAt(d.Path); s.writer == byUser && !open {
				t.Errorf("%s changes a setting of the user: %v", what, d)
			}
		}
	}
	files, err := filepath.Glob("testdata/next/*.yaml")
	if err != nil || len(files) == 0 {
		t.Fatalf("no jobs: %v", err)
	}
	for _, file := range files {
		text, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		first := mustParse(t, file, string(text))
		check(file+": Like", first, first.Like(filledJob()))
		update := mustParse(t, file, string(text), "from.model=before")
		next, err := update.GoOn(first.ForRows(100_000), 70, strings.Repeat("ab", 16))
		if err != nil {
			t.Fatal(err)
		}
		check(file+": GoOn", update, next)
	}
}
