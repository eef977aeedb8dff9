package report

import (
	"github.com/fathom-train/fathom/proto"
)

// Follower is what a cluster follows, for programs.
type Follower struct {
	Name   string `json:"name"`
	Models string `json:"models"`
	// Newest is the name of the model published last.
	Newest  string         `json:"newest,omitempty"`
	Files   uint64         `json:"files"`
	Aside   uint64         `json:"aside"`
	Trouble string         `json:"trouble,omitempty"`
	Waiting []FollowedFile `json:"waiting"`
	Links   []FollowLink   `json:"links"`
}

// FollowLink is what became of some files.
type FollowLink struct {
	Number    uint64         `json:"number"`
	State     string         `json:"state"`
	Why       string         `json:"why,omitempty"`
	Job       string         `json:"job,omitempty"`
	Model     string         `json:"model,omitempty"`
	StateHash string         `json:"state_hash,omitempty"`
	Count     uint64         `json:"file_count"`
	Files     []FollowedFile `json:"files"`
	// Note is what the follower has decided by itself about the files.
	Note string `json:"note,omitempty"`
	// Contest says whether the link continues from a retrained model, and why.
	Contest string `json:"contest,omitempty"`
	// Retraining is the job that is training from scratch after it, and NotRetrained why that was given up.
	Retraining   string `json:"retraining,omitempty"`
	NotRetrained string `json:"not_retrained,omitempty"`
}

// FollowedFile is a file that a cluster follows.
type FollowedFile struct {
	Name  string `json:"name"`
	Bytes uint64 `json:"bytes"`
	Late  bool   `json:"late,omitempty"`
	// HeldBack is why the publishing gate holds the file back.
	HeldBack string `json:"held_back,omitempty"`
	// Standing says what has become of it, as in learned, unusual or left_out.
	Standing string `json:"standing,omitempty"`
}

// FollowerOf is a follower as the coordinator reports it.
func FollowerOf(f *proto.Follower) Follower {
	r := Follower{Name: f.GetName(), Models: f.GetModels(), Newest: f.GetNewest(), Files: f.GetFiles(), Aside: f.GetAside(), Trouble: f.GetTrouble(),
		Waiting: followedFiles(f.GetWaiting()), Links: []FollowLink{}}
	for _, l := range f.GetLinks() {
		r.Links = append(r.Links, FollowLink{Number: l.GetNumber(), State: l.GetState(), Why: l.GetWhy(), Job: l.GetJob(), Model: l.GetModel(),
			StateHash: l.GetStateHash(), Count: l.GetCount(), Files: followedFiles(l.GetFiles()),
			Note: l.GetNote(), Contest: l.GetContest(), Retraining: l.GetRetraining(), NotRetrained: l.GetNotRetrained()})
	}
	return r
}

func followedFiles(all []*proto.FollowedFile) []FollowedFile {
	files := []FollowedFile{}
	for _, f := range all {
		files = append(files, FollowedFile{f.GetName(), f.GetBytes(), f.GetLate(), f.GetHeldBack(), f.GetStanding()})
	}
	return files
}
