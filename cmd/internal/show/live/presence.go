package live

import (
	"context"
	"maps"
	"time"

	"github.com/fathom-train/fathom/proto/ctxtime"
	"github.com/fathom-train/fathom/worker/report"
)

// An open page shows within five seconds that what it has is no longer the present. It asks every second, or in a hidden tab
// at least every two, and notices by itself if nobody answers (page.html.tmpl).
const (
	// probeEvery is how often the coordinator is asked for a sign of life, and answerWithin how long an answer may take.
	probeEvery, answerWithin = time.Second, 2 * time.Second
	// viewerLasts is how long a page counts as open after its last request.
	viewerLasts = 3 * time.Second
)

// presence says whether the board shows the present, and who looks at it.
type presence struct {
	// ending is how the command ends. It is empty while the command goes on.
	ending report.Banner
	// silent says that no coordinator answers.
	silent bool
	// viewers has the time of the last request of each open page that lacks the final state.
	viewers map[string]time.Time
}

// banner is empty while the board shows the present.
func (p *presence) banner() report.Banner {
	if p.silent && p.ending.State == "" {
		return report.Banner{State: report.NoAnswer, Text: "No coordinator answers. The page shows the last known state."}
	}
	return p.ending
}

// End tells how the command ends. A final banner is never replaced.
func (b *Board) End(banner report.Banner) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if !b.ending.Final {
		b.ending = banner
		b.change()
	}
}

// AwaitViewers follows the final End. It returns once every open page has asked for that state, or after viewerLasts.
func (b *Board) AwaitViewers() {
	for b.hasViewers() {
		time.Sleep(viewerLasts / 100)
	}
}

func (b *Board) hasViewers() bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.forgetViewers()
	return len(b.viewers) > 0
}

// forgetViewers drops the pages that were closed. mu is held.
func (b *Board) forgetViewers() {
	maps.DeleteFunc(b.viewers, func(_ string, asked time.Time) bool { return time.Since(asked) > viewerLasts })
}

// viewed notes the request of an open page, and returns the current revision.
func (b *Board) viewed(viewer string) uint64 {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.forgetViewers()
	if b.ending.Final {
		delete(b.viewers, viewer)
	} else if viewer != "" {
		b.viewers[viewer] = time.Now()
	}
	return b.revision
}

// probe notes until ctx ends whether a coordinator answers. The other calls cannot tell, because they wait for minutes.
func (b *Board) probe(ctx context.Context, c Coordinator) {
	for ctxtime.Sleep(ctx, probeEvery) {
		brief, cancel := context.WithTimeout(ctx, answerWithin)
		_, err := c.Nodes(brief)
		cancel()
		b.setSilent(err != nil && ctx.Err() == nil)
	}
	b.setSilent(false)
}

func (b *Board) setSilent(silent bool) {
	b.mu.Lock()
	was := b.silent
	if b.silent = silent; silent != was {
		b.change()
	}
	b.mu.Unlock()
	if silent && !was {
		b.fail("no coordinator answers")
	}
}
