package live

import (
	"cmp"
	"context"
	"crypto/rand"
	"crypto/subtle"
	"fmt"
	"maps"
	"net"
	"net/http"
	"net/url"
	"slices"
	"time"

	"github.com/fathom-train/fathom/cmd/internal/process"
	"github.com/fathom-train/fathom/proto"
	"github.com/fathom-train/fathom/proto/control"
	"github.com/fathom-train/fathom/proto/identity"
	"github.com/fathom-train/fathom/worker/report"
)

// Coordinator is asked for what the board was not told.
type Coordinator interface {
	Status(ctx context.Context, job string) (*proto.JobStatus, error)
	List(ctx context.Context) ([]*proto.JobStatus, error)
	Nodes(ctx context.Context) ([]*proto.NodeStatus, error)
	Groups(ctx context.Context, job string) (*proto.GroupsReply, error)
	Watch(ctx context.Context, job string, f func(*proto.JobStatus) error) error
	Following(ctx context.Context) (*proto.Follower, error)
}

// Page serves a board.
type Page struct {
	Board *Board
	// Runs is the folder of earlier runs, to compare with; empty: none.
	Runs string
	// Ask is who knows the jobs that the board was only told the names of; nil: nobody needs to.
	Ask Coordinator
}

// ServeHTTP answers with the page of the newest job, or with the jobs that the query names as job. An open page sends its
// revision as after, and gets no content if that is still the current one.
func (p *Page) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	h := w.Header()
	h.Set("Cache-Control", "no-store")
	if query := r.URL.Query(); query.Get("after") == fmt.Sprint(p.Board.viewed(query.Get("viewer"))) {
		w.WriteHeader(http.StatusNoContent)
		return
	}
	page, err := p.page(r.Context(), r.URL.Query()["job"], r.URL.Query()["run"])
	if err != nil {
		http.Error(w, err.Error(), http.StatusInternalServerError)
		return
	}
	h.Set("Content-Type", "text/html; charset=utf-8")
	h.Set("Referrer-Policy", "no-referrer")
	h.Set("X-Content-Type-Options", "nosniff")
	h.Set("Content-Security-Policy", fmt.Sprintf("default-src 'none'; style-src 'unsafe-inline'; connect-src 'self'; script-src 'nonce-%s'; frame-ancestors 'none'; base-uri 'none'; form-action 'none'", page.Live.Script))
	_ = page.Write(w) // who has left misses nothing
}

// page is the page as it is now. wanted are names of jobs, none: the newest one; earlier are those of runs.
func (p *Page) page(ctx context.Context, wanted, earlier []string) (*report.Page, error) {
	b := p.Board
	b.mu.Lock()
	live := new(b.cluster.shown())
	live.Revision, live.Script, live.Banner = b.revision, rand.Text(), b.banner()
	live.Events = slices.Concat(b.happened, b.failures)
	slices.SortFunc(live.Events, func(x, y report.Event) int { return cmp.Compare(y.Number, x.Number) })
	follower, restarts := b.follower, maps.Clone(b.restarts)
	overview := follower != nil && len(wanted)+len(earlier) == 0
	if n := len(b.jobs); len(wanted) == 0 && n > 0 {
		wanted = []string{b.jobs[n-1].name}
	}
	var shown []followed
	for _, f := range b.jobs {
		here := slices.Contains(wanted, f.name)
		live.Jobs = append(live.Jobs, report.JobLink{Name: f.name, Phase: phaseOf(f.status, b.follower), Link: jobLink(f.name), Shown: here,
			Active: !control.Ended(f.status.GetPhase())})
		if here {
			shown = append(shown, *f)
		}
	}
	slices.Reverse(live.Jobs)
	live.Trials = b.linkedTrials()
	now := b.now()
	b.mu.Unlock()
	page := &report.Page{Title: "fathom", Live: live}
	for _, f := range shown {
		if len(f.status.GetSpec()) == 0 && p.Ask != nil {
			if live.Banner.State != "" {
				continue // there is nobody to ask
			}
			whole, err := b.complete(ctx, p.Ask, f.name)
			if err != nil {
				return nil, err
			}
			f.status = whole
		}
		run, err := report.RunOf(f.status, f.moments, now)
		if err != nil {
			return nil, err
		}
		run.Fields = f.fields
		if len(restarts) > 0 { // whoever starts the processes also sees the coordinator's restarts
			run.Result.Restarts = restarts
		}
		run.Outcome = phaseOf(f.status, follower)
		page.Runs = append(page.Runs, run)
	}
	if live.Trials != nil {
		page.Title = "Trials"
	} else if overview {
		days, err := report.DaysOf(follower)
		if err != nil {
			return nil, err
		}
		page.Title = follower.GetName()
		page.Days = days
	} else if len(shown) == 1 {
		page.Title = shown[0].name
	}
	return page, p.addEarlier(page, wanted, earlier)
}

func jobLink(name string) string { return "?" + url.Values{"job": {name}}.Encode() }

// Server serves a page to whoever has its address.
type Server struct {
	// URL has a key that nobody else on this machine can guess.
	URL string
	// Close ends all requests, and waits for the server.
	Close func() error
}

// Serve begins to serve a page at an address of this machine.
func Serve(address string, page http.Handler) (*Server, error) {
	l, err := net.Listen("tcp", address)
	if err != nil {
		return nil, fmt.Errorf("serve the page: %w", err)
	}
	key := "/" + rand.Text() + "/"
	server := &http.Server{ReadHeaderTimeout: 10 * time.Second, IdleTimeout: 2 * time.Minute,
		Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if subtle.ConstantTimeCompare([]byte(r.URL.Path), []byte(key)) == 0 {
				http.NotFound(w, r)
				return
			}
			if r.Method != http.MethodGet && r.Method != http.MethodHead {
				http.Error(w, "this page is only read", http.StatusMethodNotAllowed)
				return
			}
			page.ServeHTTP(w, r)
		})}
	identity.LimitHeaders(server)
	return &Server{URL: "http://" + l.Addr().String() + key, Close: process.Serve(server, l)}, nil
}
