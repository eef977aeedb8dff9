package schema

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/fathom-train/fathom/proto/job"
)

func TestAnEventLogIsJudgedByItsValues(t *testing.T) {
	dir := t.TempDir()
	log, catalog := "user_id,visitor_id,item_id,product,sku,time,event\n", "sku;price;weight\n"
	for i := range 1500 {
		login := map[bool]string{true: fmt.Sprint(i % 50)}[i%10 == 0]
		for step, action := range [][]string{{"view"}, {"view"}, {"view", "purchase"}, {"thumbs_down"}, {"impression"}}[i%5] {
			log += fmt.Sprintf("%s,v%d,%d,c%d,s%d,%d,%s\n", login, i%101, 2*i+step, i%7, i%199, 1_700_000_000+3600*i+60*step, action)
		}
	}
	for i := range 199 {
		catalog += fmt.Sprintf("s%d;%d,%d5;%s\n", i, i, i%10, map[bool]string{true: "#DIV/0!", false: fmt.Sprint(i, ",5")}[i == 3])
	}
	for name, text := range map[string]string{"log.csv": log, "items.csv": catalog} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	d, err := Look(t.Context(), Options{Events: true, Data: job.Data{Rules: job.RulesDefault, Root: dir, Train: []string{"log.csv"}, Catalog: []string{"items.csv"}}})
	if err != nil {
		t.Fatal(err)
	}
	said := strings.Join(d.Summary(), "\n") + string(d.YAML("shop"))
	for _, want := range []string{
		"user: visitor_id, item: sku", "not user_id, because 92% of its values are missing", "not item_id, because it differs in nearly every event",
		"not product, because it has only 7", "actions: view 50%", "thumbs_down: never", "impression: 0", "repeats: false", "numbers: price, weight", `decimal: ","`,
	} {
		if !strings.Contains(said, want) {
			t.Errorf("%q is missing in\n%s", want, said)
		}
	}
}
