package job

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"testing"
)

// matrixSettings are the settings that the manual's matrices show.
var matrixSettings = []string{autoEpochs, autoBatchSize, autoLanes, autoDepth, autoMetric, autoStopping + ".patience",
	autoRestoreBest, autoCalibration, autoDropout, rowOptimizer + autoRate, denseOptimizer + autoRate, rowOptimizer + autoDecay, autoAverage}

// matrixColumn is a job of the grid.
type matrixColumn struct {
	heading, sets string
	records       int64
}

func TestTheManualHasTheRecipe(t *testing.T) {
	var b strings.Builder
	b.WriteString("### By size\n\nThese are the values of a training from scratch with validation data, by its number of training records.\n\n")
	writeMatrix(t, &b, []matrixColumn{
		{"1,000", "", 1000}, {"20,000", "", 20_000}, {"200,000", "", 200_000}, {"1 million", "", 1_000_000},
		{"3 million", "", 3_000_000}, {"15 million", "", 15_000_000}, {"100 million", "", 100_000_000},
	})
	b.WriteString("\n### By kind of job\n\nEach of these jobs has 200,000 training records.\n\n")
	const records = 200_000
	writeMatrix(t, &b, []matrixColumn{
		{"Base", "", records},
		{singlePassProfile.name, "train.epochs=1", records},
		{unvalidatedProfile.name, "data.valid=null", records},
		{warmProfile.name, gridWarm + "; " + gridRandom, records},
		{timeOrderProfile.name, "data.order=time", records},
		{retrievalProfile.name, gridRetrieval, records},
		{eventsProfile.name, gridEvents, records},
	})
	b.WriteString("\n" + rulesIntroduction + "\n| Profile | Which jobs have it |\n|---|---|\n")
	for _, p := range profiles {
		fmt.Fprintf(&b, "| [%s](#%s) | %s |\n", p.name, strings.ToLower(strings.ReplaceAll(p.name, " ", "-")), p.when)
	}
	b.WriteString("\n" + baseIntroduction + "\n| Setting | Condition | Default | Reason |\n|---|---|---|---|\n")
	for _, r := range recipe {
		writeCases(&b, r.path, r.what, r.why)
	}
	for _, p := range profiles {
		writeProfile(&b, p)
	}
	checkGenerated(t, "defaults.md", b.String())
}

const rulesIntroduction = `## The rules

The defaults are one *base* and some *profiles*, which replace a few of its rules for one kind of job. A job can have several profiles. A setting
then follows the first of them that has a rule for it. A job with *Time order*, *Asynchronous*, *Search* or *Warm start* has neither of the last two.

In all tables, R is the number of training records, and an *id* is a categorical column with more than 50 values. The first row of a setting whose
condition holds gives its default. If none holds, the setting is off, or has the optimizer's own default. Counts are rounded down.
`

const baseIntroduction = `### The base

The default model is DeepFM, and the default optimizer is LAMB. Optimizers other than LAMB and Adam keep the defaults of their papers.
The settings are worked out from top to bottom.
`

func writeMatrix(t *testing.T, b *strings.Builder, columns []matrixColumn) {
	var jobs []fields
	b.WriteString("| Setting |")
	for _, c := range columns {
		jobs = append(jobs, leaves(gridJob(t, c.sets).Resolve(gridFacts(c.records))))
		fmt.Fprintf(b, " %s |", c.heading)
	}
	b.WriteString("\n|---|" + strings.Repeat("---:|", len(columns)) + "\n")
	for _, path := range matrixSettings {
		fmt.Fprintf(b, "| `%s` |", path)
		for _, j := range jobs {
			fmt.Fprintf(b, " %s |", shownValue(path, j.values["spec."+path]))
		}
		b.WriteString("\n")
	}
}

// writeCases writes a row for each case. Only the first has the setting and its reason.
func writeCases(b *strings.Builder, path string, what cases, why string) {
	setting := "`" + path + "`"
	for _, c := range what {
		fmt.Fprintf(b, "| %s | %s | %s | %s |\n", setting, cmp.Or(c.when, "Always."), c.value, why)
		setting, why = "", ""
	}
}

func writeProfile(b *strings.Builder, p profile) {
	fmt.Fprintf(b, "\n### %s\n\n%s %s\n\n| Setting | Condition | Default | Reason |\n|---|---|---|---|\n", p.name, p.when, p.why)
	for _, base := range recipe {
		why := ""
		if base.what == nil { // the base's table has the other reasons
			why = base.why
		}
		if i := slices.IndexFunc(p.rules, func(o override) bool { return o.path == base.path }); i >= 0 {
			writeCases(b, base.path, p.rules[i].what, why)
		} else if slices.Contains(p.off, base.path) {
			writeCases(b, base.path, always(offValue(p, base.path)), "")
		}
	}
}

// offValue is what a setting comes to if a profile lists it as off.
func offValue(p profile, path string) string {
	if path == autoPerEpoch || path == autoDepth && p.kind != kindAsync {
		return "1"
	}
	return "Off"
}

func TestAProfileHasOneRuleForASettingOfTheBase(t *testing.T) {
	for _, p := range profiles {
		paths := slices.Clone(p.off)
		for _, o := range p.rules {
			paths = append(paths, o.path)
		}
		for i, path := range paths {
			if slices.Index(paths, path) != i || !slices.ContainsFunc(recipe, func(r defaultRule) bool { return r.path == path }) {
				t.Errorf("%s: %s has two rules, or none in the base", p.name, path)
			}
		}
	}
}
