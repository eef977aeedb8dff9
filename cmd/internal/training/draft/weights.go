package draft

import (
	"fmt"
	"slices"
)

// checkRoles checks the columns that --weight and --group name.
func checkRoles(columns []*column, o Options) error {
	for _, role := range [][2]string{{"--weight", o.Data.Weight}, {"--group", o.Data.Group}} {
		flag, name := role[0], role[1]
		switch c := columnNamed(columns, name); {
		case name == "":
		case c == nil:
			return fmt.Errorf("%s names the column %q, but the columns that can be read are %s", flag, name, names(columns))
		case name == o.Label || slices.Contains(o.MoreLabels, name):
			return fmt.Errorf("%s and --label both name the column %q: give it one role", flag, name)
		case c.lists():
			return fmt.Errorf("%s names the column %q, which has lists: name one with a single value in each record", flag, name)
		}
	}
	if kind := o.Types[o.Data.Weight]; o.Data.Weight != "" && kind != "" && kind != typeDrop {
		return fmt.Errorf("--type names the column %q of the weights, which cannot be a feature as well", o.Data.Weight)
	}
	return nil
}

// hasRole reports whether a column has the weights or the groups.
func (d *Draft) hasRole(c *column) bool {
	return c.name != "" && (c.name == d.data.Weight || c.name == d.data.Group)
}
