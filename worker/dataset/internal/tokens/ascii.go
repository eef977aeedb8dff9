package tokens

// The classes of ASCII characters in Unicode's rules for word breaks.
const (
	letter = 1 << iota
	digit
	underscore
	// These two join letters, or digits, that stand on both of their sides.
	joinsLetters
	joinsDigits
)

var classes = func() (of [256]uint8) {
	for class, members := range map[uint8]string{
		letter:       "abcdefghijklmnopqrstuvwxyz",
		digit:        "0123456789",
		underscore:   "_",
		joinsLetters: ".':",
		joinsDigits:  ".',;",
	} {
		for _, c := range []byte(members) {
			of[c] |= class
		}
	}
	return of
}()

// splitASCII is split for ASCII in lower case, whose words never touch. It is many times as fast.
func splitASCII(text string, yield func(string) bool) {
	for at := 0; at < len(text); at++ {
		from := at
		var met uint8
		for ; at < len(text); at++ {
			class := classes[text[at]]
			if class&(letter|digit|underscore) == 0 && (at == from || !joins(text, at)) {
				break
			}
			met |= class
		}
		if met&(letter|digit) != 0 && !yield(text[from:at]) {
			return
		}
	}
}

// joins reports whether the punctuation at a place, which is not the first, is within a word.
func joins(text string, at int) bool {
	class := classes[text[at]]
	if class == 0 || at+1 == len(text) {
		return false
	}
	sides := classes[text[at-1]] & classes[text[at+1]]
	return sides == letter && class&joinsLetters != 0 || sides == digit && class&joinsDigits != 0
}
