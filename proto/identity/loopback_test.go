package identity

import "testing"

func TestAMachinesNameOnLoopbackIsUnreachable(t *testing.T) {
	for listened, want := range map[[2]string]bool{
		{"node1", "127.0.1.1:7070"}:       true,
		{"node1", "[::1]:7070"}:           true,
		{"node1", "10.0.0.1:7070"}:        false,
		{"localhost", "127.0.0.1:7070"}:   false,
		{"c.localhost", "127.0.0.1:7070"}: false,
		{"127.0.0.1", "127.0.0.1:7070"}:   false,
		{"", "[::]:7070"}:                 false,
	} {
		if unreachable(listened[0], listened[1]) != want {
			t.Errorf("%v is not judged %v", listened, want)
		}
	}
}
