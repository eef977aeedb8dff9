//go:build linux

package security

import (
	"os"
	"strings"
	"testing"

	"github.com/fathom-train/fathom/e2e/internal/tier"
)

func TestOnlyTheOwnerAndAdminsReadACellInAnError(t *testing.T) {
	tier.CI(t)
	t.Parallel()
	const cell, line = "jane.doe@mail.example", "private.csv:3"
	c := newTeam(t)
	for _, role := range []string{"admin", "viewer"} {
		cli(t, 0, "certs", "issue", role, role, "--ca", c.at("ca"), "--out", c.at(role))
	}
	job := c.job("private", true)
	c.must(os.WriteFile(c.at("data/private.csv"), []byte("label,item,site\n1,i1,s1\n"+cell+",i2,s2\n"), 0o644))
	c.by("ann", 0, "submit", job)
	c.says(c.by("ann", 64, "watch", "private"), cell)
	for _, asked := range []struct {
		status  int
		command string
	}{
		{64, "watch ann/private"},
		{0, "status ann/private -o json"},
		{0, "list -o json"},
		{0, "logs worker"},
		{0, "logs coordinator"},
	} {
		args := strings.Fields(asked.command)
		c.says(c.by("admin", asked.status, args...), cell)
		for _, other := range []string{"bob", "viewer"} {
			if told := c.by(other, asked.status, args...); strings.Contains(told, cell) || !strings.Contains(told, line) {
				t.Errorf("%s must tell %s the line and not the cell:\n%s", asked.command, other, told)
			}
		}
	}
	if told := c.by("bob", 0, "nodes", "-o", "json"); strings.Contains(told, cell) {
		t.Errorf("the nodes tell the cell:\n%s", told)
	}
}
