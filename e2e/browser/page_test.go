//go:build linux && external

// Package browser looks at the pages of fathom with a real browser.
package browser

import (
	"bufio"
	"os"
	"os/exec"
	"strings"
	"syscall"
	"testing"

	"github.com/fathom-train/fathom/e2e/process"
)

func TestMain(m *testing.M) { os.Exit(process.Main(m)) }

// openPage opens the page of a run's cluster, as fathom page serves it.
func openPage(t *testing.T, r *process.Run) *chromium {
	t.Helper()
	c := openChromium(t)
	_, url := servePage(t, "--coordinator", r.Children("coordinator")[0].Flag("--listen"), "--credentials", r.Credentials())
	c.call("Page.navigate", map[string]any{"url": url}, nil)
	return c
}

// servePage runs fathom page until the test ends.
func servePage(t *testing.T, args ...string) (pid int, url string) {
	t.Helper()
	cmd := exec.Command(process.Binary(t), append([]string{"page"}, args...)...)
	cmd.Env = append(cmd.Environ(), "FATHOM_RUNS="+t.TempDir())
	out, err := cmd.StdoutPipe()
	if err == nil {
		err = cmd.Start()
	}
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _, _ = cmd.Process.Kill(), cmd.Wait() })
	url, err = bufio.NewReader(out).ReadString('\n')
	if err != nil {
		t.Fatal(err)
	}
	return cmd.Process.Pid, strings.TrimSpace(url)
}

// screens are those on which a page is looked at: it must be as dark as people want it, and no wider.
func (c *chromium) screens(name string) {
	c.t.Helper()
	for _, screen := range []struct {
		name, scheme, paper string
		width               int
	}{{"dark", "dark", "rgb(15, 20, 25)", 1100}, {"phone", "light", "rgb(246, 248, 250)", 390}} {
		c.call("Emulation.setEmulatedMedia", map[string]any{"features": []map[string]string{{"name": "prefers-color-scheme", "value": screen.scheme}}}, nil)
		c.call("Emulation.setDeviceMetricsOverride", map[string]any{"width": screen.width, "height": 1200, "deviceScaleFactor": 1, "mobile": false}, nil)
		if got := c.eval("getComputedStyle(document.body).backgroundColor"); got != screen.paper {
			c.t.Errorf("%s: the paper is %v", screen.name, got)
		}
		if c.eval("document.documentElement.scrollWidth > document.documentElement.clientWidth") != false {
			c.t.Errorf("%s: the page is wider than the screen", screen.name)
		}
		c.keep(name + "-" + screen.name)
	}
	if len(c.faults) > 0 {
		c.t.Errorf("the browser complains: %s", c.faults)
	}
}

// An open page goes on with the run: a server is killed, and the end comes, without a reload.
func TestThePageShowsARunToItsEnd(t *testing.T) {
	t.Parallel()
	if _, err := exec.LookPath("chromium"); err != nil {
		t.Skip("chromium is not installed")
	}
	r := process.StartRun(t, nil, "run", process.WriteFile(t, "job.yaml", process.SmallJob+"  cluster: {workers: 2, ps: 3}\n"))
	leader, goOn := r.HeldPast(10, process.Limit)
	c := openPage(t, r)
	c.shows("samples/s")
	c.eval("window.same = true")
	r.Signal(syscall.SIGKILL, leader)
	c.shows(" leads, after " + leader.Flag("--name"))
	goOn()
	c.shows("AUC on the validation split")
	c.keep("run")
	c.shows("model hash")
	if c.eval("window.same") != true {
		t.Error("the page was loaded again")
	}
	c.screens("run")
	r.Result(process.Limit)
}

// The candidates of a search appear while it goes on.
func TestThePageShowsASearchToItsEnd(t *testing.T) {
	t.Parallel()
	if _, err := exec.LookPath("chromium"); err != nil {
		t.Skip("chromium is not installed")
	}
	job := process.SmallJob + "  search: {strategy: evolution, epochs: 1, generations: 6, population: 12, budget: {fraction: 0.5}}\n"
	r := process.StartRun(t, nil, "run", process.WriteFile(t, "job.yaml", job))
	goOn := r.HeldLogged("generation is scored", process.Limit)
	c := openPage(t, r)
	c.shows("best so far")
	c.eval("window.same = true")
	candidates := func() float64 {
		return c.eval("document.querySelectorAll('[id$=\"/front\"] circle.candidate').length").(float64)
	}
	first := candidates()
	c.keep("search")
	goOn()
	c.shows("winner, retrained")
	c.shows("model hash")
	if last := candidates(); c.eval("window.same") != true || first < 2 || last <= first {
		t.Errorf("%v candidates at first, %v at the end", first, last)
	}
	c.screens("search")
	r.Result(process.Limit)
}
