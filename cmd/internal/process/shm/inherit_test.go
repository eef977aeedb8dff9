package shm

import (
	"bytes"
	"encoding/json"
	"io"
	"log"
	"os"
	"os/exec"
	"testing"

	"github.com/fathom-train/fathom/deploy/local"
)

// TestMain makes a child put a body into its inherited memory, print the reference, and wait for the end of its input.
func TestMain(m *testing.M) {
	memory, err := Inherit()
	if err != nil {
		log.Fatal(err)
	}
	if memory == nil {
		os.Exit(m.Run())
	}
	if err := json.NewEncoder(os.Stdout).Encode(memory.put(noise(5, bodyLeast))); err != nil {
		log.Fatal(err)
	}
	io.Copy(io.Discard, os.Stdin)
}

func TestLivingProcessesHaveRegionsOfTheirOwn(t *testing.T) {
	file := newFile(t)
	start := func() (kill func(), sent reference) {
		child := exec.Command(os.Args[0])
		child.Env = append(os.Environ(), local.MemoryVariable+"=3:a")
		child.ExtraFiles = []*os.File{file}
		child.Stderr = os.Stderr
		if _, err := child.StdinPipe(); err != nil {
			t.Fatal(err)
		}
		out, err := child.StdoutPipe()
		if err == nil {
			err = child.Start()
		}
		if err != nil {
			t.Fatal(err)
		}
		kill = func() {
			child.Process.Kill()
			child.Wait()
		}
		t.Cleanup(kill)
		if err := json.NewDecoder(out).Decode(&sent); err != nil {
			t.Fatal(err)
		}
		return kill, sent
	}
	killFirst, first := start()
	_, second := start()
	if first.Region == second.Region {
		t.Fatalf("two processes write to region %d", first.Region)
	}
	killFirst()
	if got, err := process(t, file, "a", regions-1).take(first); err != nil || !bytes.Equal(got, noise(5, bodyLeast)) {
		t.Errorf("the body of a killed process is lost: %v", err)
	}
	if _, third := start(); third.Region != first.Region {
		t.Errorf("the next process takes region %d, and not the free region %d", third.Region, first.Region)
	}
}
