package progress

import (
	"fmt"
	"io"
	"os"
	"strings"

	"github.com/mattn/go-isatty"
	"golang.org/x/sys/unix"

	"github.com/fathom-train/fathom/proto/text/show"
)

// widthDefault is assumed where the terminal does not tell.
const widthDefault = 80

// Screen draws a block of lines in place on a terminal.
type Screen struct {
	w     io.Writer
	width func() int
	drawn int // lines of the block
}

// NewScreen returns nil if w is no terminal that understands cursor movements.
func NewScreen(w io.Writer) *Screen {
	f, ok := w.(*os.File)
	if !ok || !isatty.IsTerminal(f.Fd()) || os.Getenv("TERM") == "dumb" {
		return nil
	}
	return &Screen{w: w, width: func() int {
		if size, err := unix.IoctlGetWinsize(int(f.Fd()), unix.TIOCGWINSZ); err == nil && size.Col > 0 {
			return int(size.Col)
		}
		return widthDefault
	}}
}

// Draw replaces the block. The lines above it stay on the screen for good.
func (s *Screen) Draw(above, block []string) {
	var b strings.Builder
	if s.drawn > 0 {
		fmt.Fprintf(&b, "\x1b[%dA\x1b[J", s.drawn) // up to the first line, clear to the end
	}
	for _, l := range above {
		b.WriteString(l + "\n")
	}
	for _, l := range block {
		b.WriteString(show.Clip(l, s.width()-1) + "\n") // a full line would wrap on some terminals
	}
	io.WriteString(s.w, b.String())
	s.drawn = len(block)
}

// Leave lets the block stay on the screen: the next one comes below it.
func (s *Screen) Leave() { s.drawn = 0 }
