package dataset

import "github.com/fathom-train/fathom/worker/dataset/internal/spelling"

// AmountForm returns the job.Field.Forms of a numeric field that reads amounts with a currency or percent sign, or with commas
// between their thousands.
func AmountForm(unit string) string { return spelling.Amount + unit }

// PlainAmount returns the number that a field with the AmountForm of a unit reads in a text. ok is false if it refuses the text.
func PlainAmount(text, unit string) (number string, ok bool) { return spelling.PlainAmount(text, unit) }
