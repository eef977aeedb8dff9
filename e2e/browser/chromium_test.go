//go:build linux && external

package browser

import (
	"bufio"
	"bytes"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"testing"
	"time"

	"github.com/fathom-train/fathom/e2e/process"
)

// chromium is a headless browser with one page, which is spoken to by the DevTools protocol over a pipe:
// messages in JSON, each with a zero behind it (chromedevtools.github.io/devtools-protocol).
type chromium struct {
	t       *testing.T
	to      *os.File
	from    *bufio.Reader
	last    int    // number of the newest call
	session string // of the page
	// faults are what scripts of the page threw, and what the browser refused to load.
	faults []string
}

// openChromium starts a browser; without one there is nothing to test.
func openChromium(t *testing.T) *chromium {
	t.Helper()
	path, err := exec.LookPath("chromium")
	if err != nil {
		t.Skip("chromium is not installed")
	}
	commands, to, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	from, answers, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	profile, err := os.MkdirTemp("", "chromium-")
	if err != nil {
		t.Fatal(err)
	}
	cmd := exec.Command(path, "--headless=new", "--no-sandbox", "--disable-gpu", "--disable-dev-shm-usage", "--no-first-run", "--disable-background-networking",
		"--disable-component-update", "--user-data-dir="+profile, "--remote-debugging-pipe", "about:blank")
	cmd.ExtraFiles = []*os.File{commands, answers} // 3 and 4, where it looks for them
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	commands.Close()
	answers.Close()
	t.Cleanup(func() {
		to.Close() // it ends without somebody to talk to
		_ = cmd.Wait()
		from.Close()
		_ = os.RemoveAll(profile) // its children may write there a moment longer
	})
	c := &chromium{t: t, to: to, from: bufio.NewReader(from)}
	var target struct{ TargetID string }
	c.call("Target.createTarget", map[string]any{"url": "about:blank"}, &target)
	var attached struct{ SessionID string }
	c.call("Target.attachToTarget", map[string]any{"targetId": target.TargetID, "flatten": true}, &attached)
	c.session = attached.SessionID
	for _, domain := range []string{"Runtime", "Log", "Page"} {
		c.call(domain+".enable", nil, nil)
	}
	return c
}

// message is a call, its answer or an event.
type message struct {
	ID      int             `json:"id,omitempty"`
	Method  string          `json:"method,omitempty"`
	Params  any             `json:"params,omitempty"`
	Session string          `json:"sessionId,omitempty"`
	Result  json.RawMessage `json:"result,omitempty"`
	Error   json.RawMessage `json:"error,omitempty"`
}

// call waits for the answer, and notes faults that are told meanwhile.
func (c *chromium) call(method string, params, result any) {
	c.t.Helper()
	c.last++
	text, err := json.Marshal(message{ID: c.last, Method: method, Params: params, Session: c.session})
	if err == nil {
		_, err = c.to.Write(append(text, 0))
	}
	if err != nil {
		c.t.Fatal(err)
	}
	for {
		text, err := c.from.ReadBytes(0)
		if err != nil {
			c.t.Fatalf("%s: the browser is gone: %v", method, err)
		}
		text = bytes.TrimRight(text, "\x00")
		var m message
		if err := json.Unmarshal(text, &m); err != nil {
			c.t.Fatal(err)
		}
		switch {
		case m.Method == "Runtime.exceptionThrown" || m.Method == "Log.entryAdded":
			c.faults = append(c.faults, string(text))
		case m.ID != c.last:
		case m.Error != nil:
			c.t.Fatalf("%s: %s", method, m.Error)
		case result != nil:
			if err := json.Unmarshal(m.Result, result); err != nil {
				c.t.Fatal(err)
			}
			return
		default:
			return
		}
	}
}

// eval is the value of an expression in the page, also of one that comes later.
func (c *chromium) eval(expression string) any {
	c.t.Helper()
	var answer struct {
		Result           struct{ Value any }
		ExceptionDetails json.RawMessage
	}
	c.call("Runtime.evaluate", map[string]any{"expression": expression, "awaitPromise": true, "returnByValue": true}, &answer)
	if answer.ExceptionDetails != nil {
		c.t.Fatalf("%s: %s", expression, answer.ExceptionDetails)
	}
	return answer.Result.Value
}

// shows waits until the page has the text, without being loaded again.
func (c *chromium) shows(text string) {
	c.t.Helper()
	quoted, err := json.Marshal(text)
	if err != nil {
		c.t.Fatal(err)
	}
	missing := c.eval(fmt.Sprintf(`new Promise(told => {
		const look = () => document.body?.innerText.includes(%s) ? told("") : setTimeout(look, 50);
		setTimeout(() => told(document.body.innerText), %d);
		look();
	})`, quoted, process.Limit.Milliseconds()))
	if missing != "" {
		c.t.Fatalf("%q is not on the page:\n%s", text, missing)
	}
}

// holds waits until an expression is true in the page.
func (c *chromium) holds(expression string) {
	c.t.Helper()
	for end := time.Now().Add(process.Limit); c.eval(expression) != true; time.Sleep(50 * time.Millisecond) {
		if time.Now().After(end) {
			c.t.Fatalf("%s does not hold on the page:\n%s", expression, c.eval("document.body.innerText"))
		}
	}
}

// open loads a page.
func (c *chromium) open(url string) {
	c.t.Helper()
	c.eval("window.left = true")
	c.call("Page.navigate", map[string]any{"url": url}, nil)
	c.holds(`!window.left && document.readyState == "complete"`)
}

// hide puts another tab in front of the page.
func (c *chromium) hide() {
	c.t.Helper()
	c.call("Target.createTarget", map[string]any{"url": "about:blank"}, nil)
	c.holds("document.hidden")
}

// resize gives the page a screen of that width.
func (c *chromium) resize(width int) {
	c.t.Helper()
	c.call("Emulation.setDeviceMetricsOverride", map[string]any{"width": width, "height": 800, "deviceScaleFactor": 1, "mobile": false}, nil)
}

// keep writes what is seen to the folder in FATHOM_SCREENSHOTS, for people.
func (c *chromium) keep(name string) {
	c.t.Helper()
	dir := os.Getenv("FATHOM_SCREENSHOTS")
	if dir == "" {
		return
	}
	var shot struct{ Data string }
	c.call("Page.captureScreenshot", map[string]any{"format": "png"}, &shot)
	picture, err := base64.StdEncoding.DecodeString(shot.Data)
	if err == nil {
		err = os.WriteFile(filepath.Join(dir, name+".png"), picture, 0o666)
	}
	if err != nil {
		c.t.Fatal(err)
	}
}
