package control

import (
	"runtime/debug"
	"sync"
)

// Build names the version of fathom that this process is, as it reports it.
var Build = sync.OnceValue(func() string {
	if info, ok := debug.ReadBuildInfo(); ok && info.Main.Version != "" {
		return info.Main.Version
	}
	return "(devel)"
})
