package local

import (
	"testing"

	"github.com/fathom-train/fathom/deploy/plan"
)

func TestAPortStaysTakenWhileItsProcessIsDown(t *testing.T) {
	port := plan.Port{Process: "ps-0", Name: "listen"}
	all := []plan.Port{port}
	file := portsFile(t.TempDir())
	first, err := allocate(all, file)
	if err != nil {
		t.Fatal(err)
	}
	defer first.close()
	first.release(all)

	// The file makes the second cluster ask for the same port.
	second, err := allocate(all, file)
	if err != nil {
		t.Fatal(err)
	}
	defer second.close()
	if first.address(port) == second.address(port) {
		t.Fatalf("two clusters have the address %s", first.address(port))
	}
	l, err := listen(first.number[port])
	if err != nil {
		t.Fatalf("the process cannot listen on its port: %v", err)
	}
	l.Close()
}
