package scoring_test

import (
	"context"
	"fmt"
	"log"

	"github.com/fathom-train/fathom/worker/scoring"
)

func Example() {
	ctx := context.Background()
	model, err := scoring.Open(ctx, "../../e2e/testdata/released", nil) // the --workdir of fathom run
	if err != nil {
		log.Fatal(err)
	}
	defer model.Close()

	predictions, err := model.Predict(ctx, []scoring.Record{
		{"user": 9, "price": nil, "tags": []string{"b", "c", "a"}},
	})
	if err != nil {
		log.Fatal(err)
	}
	fmt.Println(model.Outputs(), predictions[0])
	// Output: [prediction] [0.24673297]
}
