package progress

import (
	"io"
	"regexp"
	"strings"
	"unicode/utf8"
)

// Prose returns a writer of whole lines. On a terminal it breaks long ones between words, and elsewhere it is w.
func Prose(w io.Writer) io.Writer {
	if screen := NewScreen(w); screen != nil {
		return prose{screen}
	}
	return w
}

type prose struct{ *Screen }

func (p prose) Write(text []byte) (int, error) {
	lines := strings.Split(string(text), "\n")
	for i, line := range lines {
		lines[i] = fold(line, p.width())
	}
	if _, err := io.WriteString(p.w, strings.Join(lines, "\n")); err != nil {
		return 0, err
	}
	return len(text), nil
}

// command matches what people copy into a shell, up to the end of its line.
var command = regexp.MustCompile(`(?:^ *|: | with | run )((?:fathom|export|kubectl) .*)`)

// fold breaks a line between words. It cuts neither a word nor a command.
func fold(line string, width int) string {
	whole := len(line)
	if at := command.FindStringSubmatchIndex(line); at != nil {
		whole = at[2]
	}
	words := strings.Split(line[:whole], " ")
	words[len(words)-1] += line[whole:]
	lines := words[:1:1]
	for _, word := range words[1:] {
		last := &lines[len(lines)-1]
		if utf8.RuneCountInString(*last+word) < width || strings.TrimSpace(*last) == "" {
			*last += " " + word
		} else {
			lines = append(lines, "  "+word)
		}
	}
	return strings.Join(lines, "\n")
}
