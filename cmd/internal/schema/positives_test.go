package schema

import (
	"fmt"
	"strings"
	"testing"

	"github.com/fathom-train/fathom/proto/job"
)

func TestThePositiveLabelIsClearOrAskedFor(t *testing.T) {
	t.Parallel()
	const asks, filled = "nothing says which is positive", "missing_is_negative: [clicked]"
	for values, want := range map[string][]string{
		"opened,opened,not opened":      {"positive_label: opened"},
		"Purchase,Purchase,No Purchase": {"positive_label: Purchase"},
		"paid,paid,unpaid":              {"positive_label: paid"},
		"did buy,did buy,didn't buy":    {`positive_label: "did buy"`},
		"won,won,lost":                  {"positive_label: won"},
		"Ja,Ja,Nein":                    {"positive_label: Ja"},
		"churned,churned,stayed":        {"positive_label: churned"},
		"<=50K,<=50K,>50K":              {`positive_label: ">50K"`},
		"red,red,blue":                  {asks},
		"1,1,2":                         {asks},
		"-1,0,1":                        {asks},
		"1,,":                           {`positive_label: "1"`, filled},
		"1,NA,NA":                       {`positive_label: "1"`, filled},
		"1,1,NA":                        {`positive_label: "1"`, filled},
		"yes,NULL,":                     {`positive_label: "yes"`, filled},
		"1,2,,,,":                       {`positive_label: "> 0"`, filled},
		"0,1,":                          {"have no label"},
	} {
		all := strings.Split(values, ",")
		d, err := New(table([]string{"site", "clicked"}, 60, func(i int) []string { return []string{fmt.Sprint("s", i%7), all[i%len(all)]} }),
			Options{Data: job.Data{Format: job.FormatCSV, Train: []string{"log.csv"}}})
		if err != nil {
			t.Fatalf("%s: %v", values, err)
		}
		wantInJob(t, d, want...)
		if open := d.Unanswered(); (open != nil) != (want[0] == asks) {
			t.Errorf("%s: open questions: %v", values, open)
		}
	}
}

func TestALabelWithOnlyNegativesAndGapsIsRefused(t *testing.T) {
	t.Parallel()
	for _, value := range []string{"no", "0", "false", "-1"} {
		labels := []string{value, "", ""}
		_, err := New(table([]string{"site", "clicked"}, 60, func(i int) []string { return []string{fmt.Sprint("s", i%7), labels[i%3]} }),
			Options{Label: "clicked", Data: job.Data{Format: job.FormatCSV, Train: []string{"log.csv"}}})
		if err == nil || !strings.Contains(err.Error(), "it is always "+value) {
			t.Errorf("%s: %v", value, err)
		}
	}
}
