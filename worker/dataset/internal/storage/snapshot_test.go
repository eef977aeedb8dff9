package storage

import (
	"fmt"
	"slices"
	"testing"
)

// A follower gives a job up to 80,000 files, and the coordinator stores up to 768 KiB of their list.
func TestAShortenedSelectionHasRoomForAFollowersJob(t *testing.T) {
	files := make([]File, 80_001)
	for i := range files {
		files[i].at.Path = fmt.Sprintf("/data/t/part-%d.csv", i)
	}
	encoded, err := Snapshot{Selection: {}, "t": Entries(files[1:], "/data", "t")}.Shortened().Encode()
	if err != nil || len(encoded) > 768<<10 {
		t.Fatalf("it has %d bytes (error: %v)", len(encoded), err)
	}
	ctx := Pin(t.Context(), encoded)
	if kept, err := pinned(ctx, files, "/data", "t"); len(kept) != len(files)-1 || kept[0].at.Path != files[1].at.Path {
		t.Errorf("%d files are kept (error: %v)", len(kept), err)
	}
	if _, err := pinned(ctx, files[2:], "/data", "t"); err == nil {
		t.Error("a file that is gone is not missed")
	}
}

func TestAShortenedSelectionKeepsTheVersionsOfItsTables(t *testing.T) {
	tables := []Entry{{Name: "t", At: "7", Asked: "main", Metadata: "s3://lake/t/metadata/7.json"}}
	short := Snapshot{Selection: {}, Versions: tables, "t": {{Name: "t/part-0.parquet"}}}.Shortened()
	if !slices.Equal(short[Versions], tables) {
		t.Errorf("the tables are %+v, want %+v", short[Versions], tables)
	}
}
