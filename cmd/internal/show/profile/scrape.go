package profile

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"maps"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/fathom-train/fathom/compute/parallel"
	"github.com/fathom-train/fathom/proto/identity"
	"github.com/fathom-train/fathom/proto/text/show"
)

const (
	scrapeTimeout  = 5 * time.Second
	scrapeBytesMax = 16 << 20
)

// CPUSeconds is the series of the CPU time a process has used.
const CPUSeconds = "process_cpu_seconds_total"

// exposition is what a process exported: values by series, the series written
// as on the wire, name{label="value"}.
type exposition map[string]float64

// Process is what one process has exported.
type Process struct {
	Name   string // like worker-0
	Series exposition
}

// Role is the part of the process's name before its number.
func (p Process) Role() string {
	role, _, _ := strings.Cut(p.Name, "-")
	return role
}

// Endpoints are where the processes of a cluster export their metrics.
type Endpoints struct {
	Identity  *identity.Source  // who may read them; nil: anybody, in plain text
	Addresses map[string]string // by the process's name
}

// Scrape reads the metrics of all processes at once, in the order of their names.
func (e Endpoints) Scrape(ctx context.Context) (all []Process, missing []string) {
	names := slices.Sorted(maps.Keys(e.Addresses))
	found := make([]exposition, len(names)) // nil: none
	parallel.For(len(names), len(names), func(_, i int) {
		found[i], _ = scrape(ctx, e.Identity, e.Addresses[names[i]]) // missing says who failed
	})
	for i, series := range found {
		if series == nil {
			missing = append(missing, names[i])
		} else {
			all = append(all, Process{names[i], series})
		}
	}
	return all, missing
}

// scrape reads a process's metrics.
func scrape(ctx context.Context, self *identity.Source, address string) (_ exposition, err error) {
	ctx, cancel := context.WithTimeout(ctx, scrapeTimeout)
	defer cancel()
	client, scheme := self.HTTP()
	defer client.CloseIdleConnections()
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, scheme+"://"+address+"/metrics", nil)
	if err != nil {
		return nil, fmt.Errorf("read metrics: %w", err)
	}
	reply, err := client.Do(request)
	if err != nil {
		return nil, fmt.Errorf("read metrics: %w", err)
	}
	defer reply.Body.Close()
	if reply.StatusCode != http.StatusOK {
		return nil, fmt.Errorf("read metrics of %s: %s", address, reply.Status)
	}
	e, err := parseExposition(io.LimitReader(reply.Body, scrapeBytesMax))
	if err != nil {
		return nil, fmt.Errorf("read metrics of %s: %w", address, err)
	}
	return e, nil
}

// parseExposition reads the text format of Prometheus: "series value" lines and
// comments.
func parseExposition(r io.Reader) (exposition, error) {
	e := exposition{}
	lines := bufio.NewScanner(r)
	for lines.Scan() {
		line := strings.TrimSpace(lines.Text())
		if line == "" || line[0] == '#' {
			continue
		}
		// A label's value may hold spaces, so the value is behind the brace.
		at := strings.LastIndexByte(line, '}') + 1
		if at == 0 {
			at = strings.IndexByte(line, ' ')
		}
		if at <= 0 {
			return nil, fmt.Errorf("%q is not a metric", show.Clip(line, 80))
		}
		rest := strings.Fields(line[at:]) // value and perhaps a time
		if len(rest) == 0 {
			return nil, fmt.Errorf("%q has no value", show.Clip(line, 80))
		}
		v, err := strconv.ParseFloat(rest[0], 64)
		if err != nil {
			return nil, fmt.Errorf("%q: %w", show.Clip(line, 80), err)
		}
		e[line[:at]] = v
	}
	return e, lines.Err()
}
