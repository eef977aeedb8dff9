//go:build linux && external

package browser

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/fathom-train/fathom/e2e/process"
)

// promised is how soon a page shows that it no longer has the present.
const promised = 5 * time.Second

// becomes waits for a state of the page, and checks that the page then claims nothing about the present, wherever it is scrolled.
// A busy machine may break the promise, so a late state is only logged. The tests of the board check its times with a simulated clock.
func (c *chromium) becomes(state, text string) {
	c.t.Helper()
	begin := time.Now()
	c.holds(fmt.Sprintf(`main.dataset.state == %q && banner.innerText.includes(%q)`, state, text))
	c.t.Logf("%s after %s; promised are %s", state, time.Since(begin).Round(time.Millisecond), promised)
	if title := c.eval("document.title").(string); !strings.HasPrefix(title, state+": ") {
		c.t.Errorf("the tab is called %q", title)
	}
	if c.eval("scrollTo(0, 1e6), banner.getBoundingClientRect().top >= 0 && banner.offsetHeight > 0") != true {
		c.t.Error("the banner is out of view")
	}
	if state := c.eval(`document.querySelector(".state").innerText`).(string); regexp.MustCompile(`(?m)^training( |$)[^l]|^left`).MatchString(state) {
		c.t.Errorf("the job seems to go on:\n%s", state)
	}
	if c.eval(`document.body.innerText.includes("alive")`) != false {
		c.t.Error("the page says who is alive")
	}
}

// watchedRun starts a run that is held in its training, and opens the run's own page.
func watchedRun(t *testing.T, c *chromium, address, workdir string, args ...string) *process.Run {
	t.Helper()
	log := filepath.Join(t.TempDir(), "stderr")
	script := process.WriteFile(t, "fathom", fmt.Sprintf("#!/bin/sh\nexec %q \"$@\" 2>%q\n", process.Binary(t), log))
	if err := os.Chmod(script, 0o755); err != nil {
		t.Fatal(err)
	}
	r := process.StartRunOf(t, script, workdir, nil, append([]string{"run", "--page", address}, args...)...)
	r.HeldPast(10, process.Limit)
	said, err := os.ReadFile(log)
	found := regexp.MustCompile(`"url":"(.*?)"`).FindSubmatch(said)
	if found == nil {
		t.Fatalf("the run has no page: %v\n%s", err, said)
	}
	c.open(string(found[1]))
	c.shows("alive")
	return r
}

func smallRun(t *testing.T) []string {
	return append([]string{process.WriteFile(t, "job.yaml", process.SmallJob)}, process.Alone...)
}

// The old tab stays as it is while the run is resumed on the same port.
func TestAnInterruptedRunShowsSoInAHiddenTab(t *testing.T) {
	c, address := openChromium(t), freeAddress(t)
	r := watchedRun(t, c, address, t.TempDir(), smallRun(t)...)
	c.hide()
	if err := r.Cmd.Process.Signal(os.Interrupt); err != nil {
		t.Fatal(err)
	}
	c.becomes("stopped", "fathom run --resume")
	r.Wait(process.Limit)
	process.StartRunIn(t, r.Workdir, nil, "run", "--resume", "--page", address).Result(process.Limit)
	c.becomes("stopped", "fathom run --resume")
	if len(c.faults) > 0 {
		t.Errorf("the browser complains: %s", c.faults)
	}
}

func freeAddress(t *testing.T) string {
	_, next := process.Loopback(t)
	return next()
}

func TestARunThatEndsShowsItsLastStateAndItsRestarts(t *testing.T) {
	c := openChromium(t)
	r := watchedRun(t, c, freeAddress(t), t.TempDir(), smallRun(t)...)
	c.eval(`getSelection().selectAllChildren(document.querySelector("h1"))`)
	r.Signal(syscall.SIGKILL, r.Child("ps"))
	const restart = "Processes ended and were started again"
	c.shows(restart)
	r.Result(process.Limit) // the page has only what it got before the exit
	c.becomes("done", "report.html")
	c.shows("model hash")
	if c.eval("getSelection().isCollapsed") != false {
		t.Error("the selection is lost")
	}
	c.open("file://" + filepath.Join(r.Workdir, "report.html"))
	c.shows(restart)
}

func TestAFailedRunShowsItsError(t *testing.T) {
	c := openChromium(t)
	r := watchedRun(t, c, freeAddress(t), t.TempDir(), smallRun(t)...)
	cancel := exec.Command(process.Binary(t), "cancel", "small", "--coordinator", r.Child("coordinator").Flag("--listen"), "--credentials", r.Credentials())
	if said, err := cancel.CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, said)
	}
	r.Gate.Open()
	c.becomes("failed", "was cancelled")
	c.keep("failed")
	r.Wait(process.Limit)
}

func TestOnlyFathomsAnswerCountsBehindAProxy(t *testing.T) {
	c := openChromium(t)
	_, address, stopCoordinator := serveCrowd(t)
	page, err := url.Parse(address)
	if err != nil {
		t.Fatal(err)
	}
	forward := httputil.NewSingleHostReverseProxy(&url.URL{Scheme: page.Scheme, Host: page.Host}).ServeHTTP
	var answer atomic.Pointer[func(http.ResponseWriter, *http.Request)]
	answer.Store(&forward)
	proxy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { (*answer.Load())(w, r) }))
	defer proxy.Close()
	c.open(proxy.URL + page.Path)
	c.shows("alive")
	c.hide()
	var release chan struct{}
	for _, instead := range []func(http.ResponseWriter, *http.Request){
		func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusBadGateway) },
		func(w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, "<main>Please log in</main>") },
		func(_ http.ResponseWriter, r *http.Request) {
			select {
			case <-release:
			case <-r.Context().Done():
			}
		},
	} {
		release = make(chan struct{})
		answer.Store(&instead)
		c.becomes("no answer", "Nobody answers")
		answer.Store(&forward)
		close(release)
		c.shows("alive")
	}
	stopCoordinator()
	c.becomes("no answer", "No coordinator answers")
	c.open(address)
	c.becomes("no answer", "No coordinator answers")
}

func TestAnUpdateKeepsTheScrollPositionAndTheFocus(t *testing.T) {
	c := openChromium(t)
	_, address, _ := serveCrowd(t)
	c.resize(390)
	c.open(address)
	c.shows("alive")
	c.eval(`window.link = document.querySelector("#process-ps-1 a"), link.focus(), link.closest(".wide").scrollLeft = 40`)
	for range 2 {
		c.holds(fmt.Sprintf("main.dataset.revision != %q", c.eval("main.dataset.revision")))
	}
	if c.eval(`document.activeElement == link && link.closest(".wide").scrollLeft == 40`) != true {
		t.Error("the table has lost its place")
	}
	// A warning appears above the diagrams and goes again.
	kept := c.eval(`(() => {
		const plots = document.querySelector(".plots"), without = main.cloneNode(true), warned = main.cloneNode(true);
		warned.querySelector(".plots").insertAdjacentHTML("beforebegin", '<p class="warning">a warning</p>\n');
		return [warned, without].every(next => (update(main, next.cloneNode(true)), main.isEqualNode(next) && plots.isConnected));
	})()`)
	if kept != true {
		t.Error("an update differs from the new page, or has replaced what has not changed")
	}
}
