// Package version says which build of fathom runs on which machine.
package version

import (
	"runtime"
	"runtime/debug"

	"github.com/fathom-train/fathom/compute/kernel"
)

// Info says which build on which machine it is.
type Info struct {
	Fathom   string `json:"fathom"`
	Revision string `json:"revision,omitempty"` // of the source, when the build knows it
	Go       string `json:"go"`
	Platform string `json:"platform"`
	// CPU is the code path of the numeric kernels: all give the same bits.
	CPU string `json:"cpu"`
}

// Read returns the versions of this process.
func Read() Info {
	v := Info{Fathom: "(devel)", Go: runtime.Version(), Platform: runtime.GOOS + "/" + runtime.GOARCH, CPU: kernel.Path()}
	info, ok := debug.ReadBuildInfo()
	if !ok {
		return v
	}
	if info.Main.Version != "" {
		v.Fathom = info.Main.Version
	}
	modified := false
	for _, s := range info.Settings {
		switch s.Key {
		case "vcs.revision":
			v.Revision = s.Value
		case "vcs.modified":
			modified = s.Value == "true"
		}
	}
	if modified {
		v.Revision += "+modified"
	}
	return v
}

// String names the build in one word.
func (v Info) String() string {
	if v.Revision != "" {
		return v.Fathom + " " + v.Revision
	}
	return v.Fathom
}
