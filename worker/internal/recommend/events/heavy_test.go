package events

import (
	"fmt"
	"regexp"
	"strconv"
	"strings"
	"testing"
)

func TestAHeavyUserIsPointedAtByALineAndNotByTheID(t *testing.T) {
	const heavy = "jane.doe@mail.example"
	var lines []string
	for i := range 2000 {
		user := fmt.Sprint("u", i%301)
		if i%10 == 7 {
			user = heavy
		}
		lines = append(lines, fmt.Sprintf("%s,i%d,%d,", user, i%61, i))
	}
	_, f := records(t, nil, nil, lines)
	told := strings.Join(f.Notices, "\n")
	found := regexp.MustCompile(`one user has 10% of the events \(one is at .*log0\.csv:(\d+)\)`).FindStringSubmatch(told)
	if found == nil || strings.Contains(told, "jane") {
		t.Fatalf("the notices are %q", told)
	}
	const firstLine = 2 // below the header
	if line := lines[must(strconv.Atoi(found[1]))-firstLine]; !strings.HasPrefix(line, heavy) {
		t.Errorf("%q points at the line %q", told, line)
	}
}
