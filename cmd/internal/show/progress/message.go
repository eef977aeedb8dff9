package progress

import (
	"encoding/json"
	"fmt"
	"io"
)

// The events that consist of a text.
const (
	Warning = "warning" // something about the data, the model or the command that a person should look at
	Guess   = "guess"   // a choice of schema inference
)

// WriteMessage writes an event that consists of a text, as one line of JSON.
func WriteMessage(w io.Writer, event, text string) {
	writeJSON(w, map[string]string{"event": event, "text": text})
}

func writeJSON(w io.Writer, v any) {
	line, err := json.Marshal(v)
	if err != nil {
		panic(fmt.Sprintf("fathom: BUG: %v", err)) // only numbers that are not finite could do it
	}
	fmt.Fprintf(w, "%s\n", line)
}
