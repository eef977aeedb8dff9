package events

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/proto/text"
	"github.com/fathom-train/fathom/proto/text/show"
)

func (at *plan) tell(format string, a ...any) {
	at.Folder.Notices = append(at.Folder.Notices, fmt.Sprintf(format, a...))
}

func (at *plan) note(n int64, what string) {
	if n > 0 {
		at.tell("%s: %s", what, show.Grouped(n))
	}
}

// noteSurvey tells what stands out in the log. listed has the ascending keys of the users that the job removes. It refuses
// an action that looks like another spelling of one that the job names, because it would count as a positive interaction.
func (at *plan) noteSurvey(s *survey, e *job.Events, listed []uint64) error {
	at.note(s.Tally.Bad, "bad records that are skipped")
	at.note(s.Tally.Anonymous, "events that are skipped because they lack a user or an item")
	if len(e.Forget) > 0 {
		found := slices.DeleteFunc(slices.Clone(listed), func(user uint64) bool { _, has := s.Removed[user]; return !has })
		advice := ""
		if len(found) < len(listed) {
			advice = "; the others were removed before, have no events, or are spelled in another way"
		}
		at.tell("users in spec.data.events.forget: %s listed, %s found and removed%s", show.Grouped(len(listed)), show.Grouped(len(found)), advice)
	}
	at.note(s.Tally.Forgotten, "events that are dropped because of spec.data.events.forget")
	var absent, unlisted []string
	for _, action := range slices.Sorted(maps.Keys(e.Actions)) {
		if _, has := s.Actions[action]; !has {
			absent = append(absent, action)
		}
	}
	for _, action := range slices.Sorted(maps.Keys(s.Actions)) {
		if _, has := e.Actions[action]; !has && !s.Actions[action] && (e.Continues || len(e.Actions) > 0) {
			unlisted = append(unlisted, action)
		}
	}
	for _, action := range unlisted {
		if meant := text.Nearest(action, absent); meant != "" && !strings.ContainsAny(action, "0123456789") { // codes are all alike
			return inputError("the log has the action %.40q, and spec.data.events.actions has %.40q, which the log lacks: "+
				"spell them alike, or give the log's action a weight of its own there", action, meant)
		}
	}
	const shown = 5
	if len(absent) > 0 && !e.Continues {
		at.tell("spec.data.events.actions names actions that the log lacks, such as %.40q: check their spelling", absent[:min(len(absent), shown)])
	}
	if len(unlisted) > 0 {
		at.tell("actions that spec.data.events.actions does not name, such as %.40q, count as positive interactions of weight 1", unlisted[:min(len(unlisted), shown)])
	}
	return nil
}

// noteSorted tells what only the sorted histories show.
func (at *plan) noteSorted(s sorted, e *job.Events) {
	if s.Outside > 0 {
		at.tell("events with a time far outside the log's span, such as %s in column %q, which count as the oldest because their clock seems wrong: %s",
			at.Span.Show(s.Example), e.Time, show.Grouped(s.Outside))
	}
	if s.Newest == 0 {
		at.tell("the update has no new positive interaction, so it changes only the histories and the counts")
	}
}
