package schema

import (
	"cmp"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/ps/bucket"
)

// splitWords are how the files of train, valid and test are called.
var splitWords = [3][]string{{"train", "training"}, {"valid", "validation", "val", "dev", "eval"}, {"test", "testing"}}

// pathOf returns the path of a file or URL, without the settings of its store.
func pathOf(file string) string {
	file, _ = bucket.CutVersion(file)
	if bucket.IsURL(file) {
		file, _, _ = strings.Cut(file, "?")
		_, file, _ = strings.Cut(file, ":")
		file = strings.TrimPrefix(file, "//")
	}
	return path.Clean(filepath.ToSlash(file))
}

// splitOf returns the index of the one split that a file or folder is named after, or -1.
func splitOf(file string) int {
	found := -1
	for _, word := range wordsOf(path.Base(pathOf(file))) {
		for split, words := range splitWords {
			if slices.Contains(words, word) {
				if found >= 0 && found != split {
					return -1
				}
				found = split
			}
		}
	}
	return found
}

// FindSplits fills in the splits of d that have no files, by the names of files. It looks among the training files if
// there are several, else in the folder or beside the file that is given.
func FindSplits(d *job.Data) {
	var found [3][]string
	divide := func(files []string) {
		for _, f := range files {
			if split := splitOf(f); split >= 0 && !describesAnother(f, files) {
				found[split] = append(found[split], f)
			}
		}
	}
	if len(d.Train) > 1 {
		divide(d.Train)
		if len(found[0]) == 0 || len(slices.Concat(found[:]...)) < len(d.Train) {
			return
		}
	} else if divide(entries(d.Train[0])); len(found[0]) == 0 || len(found[1])+len(found[2]) == 0 {
		found = [3][]string{d.Train}
	}
	if len(found[0]) == 1 && len(d.Valid) == 0 && (len(d.Train) == 1 || len(found[1])+len(found[2]) == 0) {
		for split := 1; split < len(found); split++ {
			if other := sibling(found[0][0], split); other != "" {
				found[split] = []string{other}
			}
		}
	}
	d.Train = found[0]
	if len(d.Valid) == 0 {
		d.Valid = found[1]
	}
	if len(d.Test) == 0 {
		d.Test = found[2]
	}
}

// describesAnother reports whether a file is a configuration, or lies beside one of some files as LightGBM's weights do.
func describesAnother(file string, files []string) bool {
	suffix := path.Ext(file)
	return suffix == ".conf" || slices.Contains([]string{".weight", ".query", ".init"}, suffix) && slices.Contains(files, strings.TrimSuffix(file, suffix))
}

// entries returns what a local folder holds, but for hidden files.
func entries(dir string) (all []string) {
	list, _ := os.ReadDir(dir) // whoever reads the data reports what is wrong with it
	for _, e := range list {
		if !strings.HasPrefix(e.Name(), ".") && !strings.HasPrefix(e.Name(), "_") {
			all = append(all, filepath.Join(dir, e.Name()))
		}
	}
	return all
}

// sibling returns the file or folder beside train.csv that is named after another split, or "".
func sibling(train string, split int) string {
	dir, name := filepath.Split(filepath.Clean(train))
	for _, from := range splitWords[0] {
		for _, to := range splitWords[split] {
			other := filepath.Join(dir, strings.Replace(name, from, to, 1))
			if _, err := os.Stat(other); err == nil && strings.Contains(name, from) {
				return other
			}
		}
	}
	return ""
}

var (
	notInName = regexp.MustCompile(`[^a-z0-9]+`)
	// emptyWords say nothing about what a table holds.
	emptyWords = strings.Fields(`train training data dataset datasets part split splits input raw table tables csv parquet tmp temp home root work downloads`)
)

// Name makes the job's name out of that of the data, else out of their folders, else out of the label.
func (d *Draft) Name() string {
	file := d.data.Train[0]
	if filepath.IsAbs(d.root) && !filepath.IsAbs(file) && !bucket.IsURL(file) {
		file = filepath.Join(d.root, file)
	}
	if abs, err := filepath.Abs(file); err == nil && !bucket.IsURL(file) {
		file = abs
	}
	table, _, _ := strings.Cut(pathOf(file), "/metadata/") // of Iceberg
	parts := strings.Split(table, "/")
	for i := len(parts) - 1; i >= max(0, len(parts)-3); i-- {
		stem, _, _ := strings.Cut(parts[i], ".")
		if name := jobName(stem); name != "" {
			return name
		}
	}
	if d.label == nil {
		return "first"
	}
	return cmp.Or(jobName("predict "+d.label.name), "first")
}

// jobName keeps the words of a text that say something, in the form that Kubernetes allows.
func jobName(text string) string {
	words := slices.DeleteFunc(strings.Fields(notInName.ReplaceAllString(strings.ToLower(text), " ")), func(w string) bool { return slices.Contains(emptyWords, w) })
	name := strings.Join(words, "-")
	name = strings.Trim(name[:min(len(name), 40)], "-")
	switch {
	case strings.Trim(name, "0123456789-") == "":
		return ""
	case name[0] <= '9': // Kubernetes before 1.36 wants a letter first
		return "job-" + name
	}
	return name
}
