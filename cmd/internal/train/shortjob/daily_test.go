package shortjob

import (
	"strings"
	"testing"

	"github.com/fathom-train/fathom/proto/job"
)

// A follower is refused if its command gets another digest than the one that its model store has. Release 0.8 has stored this digest.
func TestACommandKeepsTheDigestThatReleasesHaveStored(t *testing.T) {
	flags := &Flags{Given: true}
	flags.Options.Label = "bought"
	flags.Options.LabelDelay = new(2.0)
	headers, err := guessesHeaders(job.Data{Root: "/data", Train: []string{"daily"}}, flags)
	if err != nil || !strings.HasSuffix(string(headers[0]), " 4f396b061b8ac4a1.\n") {
		t.Errorf("the headers are %q (error: %v)", headers, err)
	}
}
