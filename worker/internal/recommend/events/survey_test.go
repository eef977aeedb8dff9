package events

import (
	"os"
	"testing"
)

// A job that is resumed refuses a catalog with another digest. Release 0.9 gave this one with Go 1.26, which did not know the emoji.
func TestACatalogWithNewerCharactersKeepsItsDigest(t *testing.T) {
	catalog := t.TempDir() + "/items.csv"
	must(0, os.WriteFile(catalog, []byte("item,title\na,tired \U0001FAE9\nb,<b>&\u00e9\n"), 0o600))
	sets := []string{"spec.data.catalog=[" + catalog + "]", "spec.data.fields[3]={name: title}", "spec.data.tasks[0].item=[item, title]"}
	_, folder, err := build(t, nil, sets, []string{"u,a,1700000000,view", "u,b,1700000100,view", "v,a,1700000200,view"})
	if err != nil {
		t.Fatal(err)
	}
	if folder.Digest != "8c3d110306f2d0c1723ac3368d76aa61" {
		t.Errorf("the digest is %s", folder.Digest)
	}
}
