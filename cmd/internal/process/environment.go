package process

import (
	"context"
	"errors"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/fathom-train/fathom/ps/bucket"
)

const (
	// envDirVariable names a folder with a file for each environment variable, such as a mounted secret of Kubernetes.
	envDirVariable = "FATHOM_ENV_DIR"
	envDirLook     = 2 * time.Second
)

// environment keeps environment variables equal to the files of a folder, so that rotated keys need no restart.
type environment struct {
	dir string
	// followed are the variables that have had the value of their file. Any other was set on purpose, and stays.
	followed map[string]bool
}

// followEnvironment does nothing unless the folder is named.
func followEnvironment(ctx context.Context, log *slog.Logger) {
	e := environment{dir: os.Getenv(envDirVariable), followed: map[string]bool{}}
	if e.dir == "" {
		return
	}
	told := false
	for tick := time.Tick(envDirLook); ctx.Err() == nil; <-tick {
		changed, err := e.update()
		if err != nil && !told {
			log.Warn("rotated keys are not taken up", "error", err)
		}
		told = err != nil
		if len(changed) > 0 {
			bucket.Reconnect()
			log.Info("environment variables have new values", "names", changed)
		}
	}
}

// update returns the names of the variables that it has changed.
func (e *environment) update() (changed []string, err error) {
	values, err := e.read()
	if err != nil {
		return nil, err
	}
	for name, value := range values {
		was, set := os.LookupEnv(name)
		if set && was != value && !e.followed[name] {
			continue
		}
		e.followed[name] = true
		if !set || was != value {
			changed = append(changed, name)
			err = errors.Join(err, os.Setenv(name, value))
		}
	}
	for name := range e.followed {
		// A secret that is being made again has no files for a while, and the old keys may still work.
		if _, kept := values[name]; !kept && len(values) > 0 {
			delete(e.followed, name)
			changed = append(changed, name)
			err = errors.Join(err, os.Unsetenv(name))
		}
	}
	slices.Sort(changed)
	return changed, err
}

// read returns the files of one version of the folder. Kubernetes replaces the link ..data to change all of them at once.
func (e *environment) read() (map[string]string, error) {
	dir, err := filepath.EvalSymlinks(filepath.Join(e.dir, "..data"))
	if errors.Is(err, fs.ErrNotExist) {
		dir = e.dir
	} else if err != nil {
		return nil, err
	}
	files, err := os.ReadDir(dir)
	if err != nil {
		return nil, err
	}
	values := map[string]string{}
	for _, f := range files {
		if strings.HasPrefix(f.Name(), ".") {
			continue
		}
		text, err := os.ReadFile(filepath.Join(dir, f.Name()))
		if err != nil {
			return nil, err
		}
		values[f.Name()] = string(text)
	}
	return values, nil
}
