package schema

import (
	"regexp"
	"slices"
	"strings"
)

var camel = regexp.MustCompile(`([a-z0-9])([A-Z])`)

// wordsOf returns the parts of a name in lower case: userID and user-id are user, id.
func wordsOf(name string) []string {
	spaced := camel.ReplaceAllString(name, "$1 $2")
	return strings.FieldsFunc(strings.ToLower(spaced), func(r rune) bool { return !('a' <= r && r <= 'z' || r >= 0x80) })
}

// named reports whether a word of the name is among some.
func (c *column) named(words ...string) bool {
	return slices.ContainsFunc(wordsOf(c.name), func(w string) bool { return slices.Contains(words, w) })
}

var (
	idWords = strings.Fields(`id ids uid uuid guid key code cd zip zipcode postal postcode hash phone sku ip`)
	// things are numbered when a name ends in them, but may be counted or measured otherwise: user, but user_age.
	things = strings.Fields(`user item movie video product customer account member patient session device ad app site shop store merchant
		seller author artist brand category type class group region country city state channel os card cc flight`)
	numberWords = strings.Fields(`n nb nbr no num number`)
	amountWords = strings.Fields(`count cnt amount amt price cost fee charge charges balance income salary revenue spend gain loss limit budget bid
		age tenure years months weeks days hours minutes seconds ms duration distance dist km miles views visits clicks calls
		total sum qty quantity size length width height weight score position pos rank`)
)

// hint is what a column's name says about its whole numbers.
type hint int

const (
	noHint hint = iota
	idHint
	amountHint
)

// hint goes by the last word first, which is the noun: price_id is an id, and id_count an amount.
func (c *column) hint() hint {
	words := wordsOf(c.name)
	if len(words) == 0 {
		return noHint
	}
	last := words[len(words)-1]
	switch {
	case slices.Contains(idWords, last), len(words) > 1 && slices.Contains(numberWords, last) && slices.Contains(things, words[len(words)-2]):
		return idHint
	case slices.Contains(amountWords, last), len(words) > 1 && (slices.Contains(numberWords, words[0]) || words[0] == "count"):
		return amountHint
	case c.named(idWords...):
		return idHint
	case c.named(amountWords...):
		return amountHint
	case slices.Contains(things, last), slices.Contains(things, strings.TrimSuffix(last, "id")):
		return idHint
	}
	return noHint
}
