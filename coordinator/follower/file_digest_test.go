package follower

import (
	"crypto/sha256"
	"testing"

	"github.com/fathom-train/fathom/proto"
)

// Another digest would apply an unchanged job file again. Go 1.26 did not know the emoji, and escaped it.
func TestAJobFileWithNewerCharactersKeepsItsDigest(t *testing.T) {
	got := fileDigest(&proto.FollowJob{Text: []byte("# \u00e9 \U0001FAE9"), Models: "models", Keep: 3})
	if want := sha256.Sum256([]byte(`"# é \U0001fae9" [] "models" 3`)); got != want {
		t.Errorf("the digest is %x, want %x", got, want)
	}
}
