package spelling

import "testing"

func TestTimesOfManyProgramsSortAsTheirInstants(t *testing.T) {
	const want = "2026-04-08 09:05:00"
	for writer, text := range map[string]string{
		"a spreadsheet":      "2026-04-08 9:05",
		"PostgreSQL":         "2026-04-08 11:05:00+02",
		"BigQuery":           "2026-04-08 09:05:00 UTC",
		"SQL Server":         "Apr  8 2026  9:05AM",
		"Oracle":             "08-APR-26 09.05.00.000000 AM",
		"DB2":                "2026-04-08-09.05.00.000000",
		"SAS":                "08APR2026:09:05:00",
		"Apache":             "08/Apr/2026:02:05:00 -0700",
		"Python's logging":   "2026-04-08 09:05:00,000",
		"ctime":              "Wed Apr  8 09:05:00 2026",
		"Java's Date":        "Wed Apr 08 11:05:00 CEST 2026",
		"Java's zoned times": "2026-04-08T11:05+02:00[Europe/Berlin]",
		"JavaScript":         "Wed Apr 08 2026 11:05:00 GMT+0200 (Central European Summer Time)",
		"Go":                 "2026-04-08 11:05:00 +0200 CEST m=+0.000012",
		"HTTP":               "Wed, 08 Apr 2026 09:05:00 GMT",
		"basic ISO 8601":     "20260408T090500Z",
		"a file's name":      "2026-04-08_09-05-00",
		"a letter":           "April 8th, 2026 at 9:05 a.m.",
		"a Japanese locale":  "2026年4月8日 9:05",
	} {
		if got, err := Sortable([]byte(text), ""); err != nil || string(got) != want {
			t.Errorf("%s writes %q, which is read as %q: %v", writer, text, got, err)
		}
	}
}

func TestAmbiguousTimesSayWhatToDo(t *testing.T) {
	for text, want := range map[string]error{
		"04/08/2026 9:05":                   ErrDateOrder,
		"2026-04-08 09:05:00 CST":           errZone,
		"2026-04-08 09:05:00 Europe/Berlin": errZone,
		"Apr  8 09:05:00":                   errYear,
		"08-04-26 09:05":                    errYear,
		"10.4.26":                           ErrNoDate,
		"31 Apr 2026":                       ErrNoDate,
	} {
		if _, err := Sortable([]byte(text), ""); err != want {
			t.Errorf("%q gives %v, want %v", text, err, want)
		}
	}
}
