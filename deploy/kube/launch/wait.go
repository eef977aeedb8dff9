package launch

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// Failure is why a wait ended without what was waited for.
type Failure struct {
	// Text says what is wrong, with the events and the last log lines of the pods
	// that are at fault.
	Text string
	// Input: the job or its data is at fault; the same again will not help.
	Input bool
	// Timeout: nothing is known to be wrong but the time.
	Timeout bool
}

func (f *Failure) Error() string { return f.Text }

// WaitReady returns when all pods are ready, or says why they will not be.
func (c *Cluster) WaitReady(ctx context.Context, job string, timeout time.Duration, show func(State)) error {
	return c.wait(ctx, job, timeout, func(s State) (bool, error) {
		if show(s); s.Ready || s.Done {
			return true, nil
		}
		if err := c.Unstick(ctx, s); err != nil {
			return false, err
		}
		return false, c.failure(ctx, s, true)
	})
}

// WaitServing returns when all pods but the workers are ready, and how they are then.
func (c *Cluster) WaitServing(ctx context.Context, job string, timeout time.Duration, show func(State)) (last State, err error) {
	err = c.wait(ctx, job, timeout, func(s State) (bool, error) {
		last = s
		show(s)
		// The counts of a set lag behind its pods.
		return !slices.ContainsFunc(s.Components, func(one Component) bool {
			return one.Name != "worker" && (one.Text != "ready" || slices.ContainsFunc(s.podsOf(one), func(p pod) bool { return !p.ready() }))
		}), nil
	})
	return last, err
}

// WaitDone returns when the workers have ended with the job. Pods that do not come
// up do not end it: the others may train on, and theirs may come back.
func (c *Cluster) WaitDone(ctx context.Context, job string, show func(State)) error {
	return c.wait(ctx, job, 0, func(s State) (bool, error) {
		if show(s); s.Done {
			return true, nil
		}
		return false, c.failure(ctx, s, false)
	})
}

// WaitDeleted returns ErrDeleted when the job's coordinators are deleted, with all
// that they know. Who may not look waits until ctx ends.
func (c *Cluster) WaitDeleted(ctx context.Context, job string) error {
	return every(ctx, c.look, func() (bool, error) {
		o, err := c.at(statefulSets).Get(ctx, job+"-coordinator", metav1.GetOptions{})
		if !apierrors.IsNotFound(err) && (err != nil || o.GetDeletionTimestamp() == nil) {
			return false, nil
		}
		if onePod, err := c.inOnePod(ctx, job); onePod || err != nil {
			return false, nil
		}
		return false, c.deleted(job)
	})
}

func (c *Cluster) deleted(job string) error {
	return fmt.Errorf("job %s %w from namespace %s", job, ErrDeleted, c.namespace)
}

var errTimeout = errors.New("timed out")

// wait looks until what is waited for is there. A timeout of 0 is none.
func (c *Cluster) wait(ctx context.Context, job string, timeout time.Duration, until func(State) (bool, error)) error {
	limited, cancel := ctx, context.CancelFunc(func() {})
	if timeout > 0 {
		limited, cancel = context.WithTimeoutCause(ctx, timeout, errTimeout)
	}
	defer cancel()
	var last State
	err := every(limited, c.look, func() (bool, error) {
		s, err := c.State(limited, job)
		switch {
		case errors.Is(err, ErrUnreachable), limited.Err() != nil:
			return false, nil // it may come back; the time decides
		case errors.Is(err, errNothing) && len(last.Components) > 0, err == nil && s.deleting:
			return false, c.deleted(job)
		case err != nil:
			return false, err
		}
		last = s
		return until(s)
	})
	if !errors.Is(err, errTimeout) || ctx.Err() != nil {
		return err
	}
	f := &Failure{Timeout: true, Text: fmt.Sprintf("job %s is not ready after %s", job, timeout)}
	for _, p := range last.pods {
		if !p.ready() && p.Status.Phase != "Succeeded" && strings.Count(f.Text, "\npod ") < explained {
			f.Text += "\n" + c.why(ctx, p)
		}
	}
	missing := -len(last.pods)
	for _, component := range last.Components {
		missing += component.Want
		f.Text += fmt.Sprintf("\n%s: %d of %d pods are ready", component.Label(), component.Ready, component.Want)
	}
	if missing > 0 { // their sets are told why, such as by a quota
		f.Text += fmt.Sprintf("\npods that are not there yet: %d", missing) + c.eventsText(ctx, "involvedObject.kind!=Pod", func(e Event) bool {
			return concerns(e, job) && !strings.HasPrefix(e.Object, "pod/")
		})
	}
	return f
}

// explained is of how many pods the reasons are told.
const explained = 3

// failure says why it is no use to wait; nil when it may be of use. all: every pod is
// needed.
func (c *Cluster) failure(ctx context.Context, s State, all bool) error {
	if s.Failed != "" {
		f := &Failure{Input: s.Input, Text: "the workers have failed: " + s.Failed}
		for _, p := range s.pods {
			if p.component() == "worker" && p.Status.Phase == "Failed" {
				f.Text += "\n" + c.why(ctx, p)
				break
			}
		}
		return f
	}
	if !all {
		return nil
	}
	var texts []string
	for _, p := range s.pods {
		if _, hopeless := p.trouble(); hopeless && !s.outdated(p) && p.Metadata.DeletionTimestamp == nil && len(texts) < explained {
			texts = append(texts, c.why(ctx, p))
		}
	}
	if len(texts) == 0 {
		return nil
	}
	return &Failure{Text: strings.Join(texts, "\n")}
}

// What is told of a pod: events, and lines of its log.
const (
	whyEvents = 5
	whyLines  = 20
)

// why tells all there is about a pod that is not ready.
func (c *Cluster) why(ctx context.Context, p pod) string {
	name := p.Metadata.Name
	reason, _ := p.trouble()
	reason = cmp.Or(reason, "is not ready yet")
	text := fmt.Sprintf("pod %s: %s", name, reason)
	for _, s := range p.Status.Containers {
		if t := s.LastState.Terminated; t != nil && t.Message != "" {
			text += "\n  it said: " + strings.TrimSpace(lastLine(t.Message))
		}
	}
	text += c.eventsText(ctx, "involvedObject.name="+name, func(e Event) bool { return e.Object == "pod/"+name })
	lines, from, err := c.lastLines(ctx, p)
	switch {
	case err != nil:
		text += fmt.Sprintf("\n  its log cannot be read: %v", err)
	case len(lines) > 0:
		text += fmt.Sprintf("\n  the last lines of its %slog:\n    %s", from, strings.Join(lines, "\n    "))
	}
	return text
}

func lastLine(s string) string {
	s = strings.TrimSpace(s)
	return s[strings.LastIndex(s, "\n")+1:]
}

// eventsText tells the newest of the events that are wanted.
func (c *Cluster) eventsText(ctx context.Context, selector string, wanted func(Event) bool) string {
	all, err := c.events(ctx, selector, wanted)
	if err != nil {
		return fmt.Sprintf("\n  its events cannot be read: %v", err)
	}
	text := ""
	for _, e := range all[max(0, len(all)-whyEvents):] {
		text += fmt.Sprintf("\n  event %s %s: %s", e.Type, e.Reason, e.Message)
		if e.Count > 1 {
			text += fmt.Sprintf(" (%d times)", e.Count)
		}
	}
	return text
}

// lastLines returns the end of the log of a pod's container: of the one before
// if that has died and the next has not begun.
func (c *Cluster) lastLines(ctx context.Context, p pod) (lines []string, from string, err error) {
	var o LogOptions
	started := p.ended()
	for _, s := range p.Status.Containers {
		started = started || s.State.Waiting == nil || s.RestartCount > 0
		o.Previous = s.RestartCount > 0 && s.State.Waiting != nil
	}
	if !started {
		return nil, "", nil // it has never run
	}
	if o.Previous {
		from = "last "
	}
	o.Tail = whyLines
	r, err := c.log(ctx, p.Metadata.Name, "fathom", o)
	if err != nil {
		return nil, "", err
	}
	defer r.Close() // read only
	scan := bufio.NewScanner(io.LimitReader(r, 1<<20))
	for scan.Scan() {
		lines = append(lines, scan.Text())
	}
	return lines, from, scan.Err()
}
