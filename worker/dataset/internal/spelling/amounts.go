package spelling

import (
	"regexp"
	"strings"
)

// Amount is the form of a numeric field whose numbers are formatted for people. The currency or percent sign follows it, as in amount:$.
const Amount = "amount:"

// AmountUnit returns the currency or percent sign of a field with the form Amount. The sign is empty for numbers such as 1,234.50.
func (f Forms) AmountUnit() (unit string, ok bool) {
	for _, form := range f {
		if unit, ok := strings.CutPrefix(form, Amount); ok {
			return unit, true
		}
	}
	return "", false
}

// amountDigits matches a number without a sign, which may have commas between its thousands.
var amountDigits = regexp.MustCompile(`^(\d+|[1-9]\d{0,2}(,\d{3})+)(\.\d+)?$`)

// PlainAmount returns the number in a text such as $1,234.50, -$5, ($5) or 12 €. ok is false for any other unit than the given one.
func PlainAmount(text, unit string) (number string, ok bool) {
	text = strings.TrimSpace(text)
	if len(text) > 2 && text[0] == '(' && text[len(text)-1] == ')' { // accountants' negative numbers
		text = "-" + text[1:len(text)-1]
	}
	sign, text := cutSign(text)
	text, inFront := strings.CutPrefix(text, unit)
	if !inFront {
		text = strings.TrimSuffix(text, unit)
	}
	text = strings.TrimSpace(text)
	if sign == "" {
		sign, text = cutSign(text)
	}
	return sign + strings.ReplaceAll(text, ",", ""), amountDigits.MatchString(text)
}

func cutSign(text string) (sign, rest string) {
	if strings.HasPrefix(text, "-") || strings.HasPrefix(text, "+") {
		return text[:1], text[1:]
	}
	return "", text
}
