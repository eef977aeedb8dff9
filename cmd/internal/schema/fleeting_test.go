package schema

import (
	"fmt"
	"math"
	"math/rand/v2"
	"strings"
	"testing"
)

// lessons has students' answers, and their later answers as the validation file. What a student knows of a topic lasts until then
// or is drawn anew. With tastes, students also differ in which exercises suit them.
func lessons(lasts bool, tastes float64) Tables {
	const students, topics, taken, exercises = 300, 60, 8, 3
	wave := func(a, b int) float64 { return math.Sin(float64(a*a*31 + b*b*17 + a*b*7)) }
	draw := func(answers, period int) Tables {
		r := rand.New(rand.NewPCG(uint64(answers), 2))
		return table(strings.Fields("label student topic exercise"), students*taken*answers, func(i int) []string {
			lesson := i / answers
			student := lesson / taken
			topic := (student*student + 7*lesson) % topics
			exercise := topic*exercises + r.IntN(exercises)
			z := wave(student, 0) + wave(0, exercise) + 2*wave(lesson, 1+period) + tastes*wave(student, 5)*wave(9, exercise)
			return []string{flag(r.Float64() < 1/(1+math.Exp(-z))), fmt.Sprint("s", student), fmt.Sprint("t", topic), fmt.Sprint("e", exercise)}
		})
	}
	return Tables{Train: draw(8, 0).Train, Valid: draw(3, int(indicator(!lasts))).Train}
}

func TestTheValidationFilesRefuteFleetingEncodings(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		tables  Tables
		encodes bool
		model   string
	}{
		"knowledge lasts":            {lessons(true, 0), true, "deepfm"},
		"knowledge changes":          {lessons(false, 0), false, "wide_deep"},
		"it changes, and tastes not": {lessons(false, 4), false, "deepfm"},
	} {
		o := Options{Label: "label"}
		o.Data.Valid = []string{"valid.csv"}
		d, err := New(c.tables, o)
		if err != nil {
			t.Fatal(err)
		}
		text := string(d.YAML("lessons"))
		if strings.Contains(text, "statistic: target") != c.encodes || !strings.Contains(text, "student_topic_rate") || d.modelName() != c.model {
			t.Errorf("%s:\n%s", name, text)
		}
	}
}
