package draft

// choose settles the columns that could be numbers or categories, by using them both ways.
func (d *Draft) choose(*sample) {
	for i := len(d.fields) - 1; i >= 0; i-- {
		if f := d.fields[i]; f.unsure && !f.left {
			d.insert(i+1, d.category(f))
		}
	}
}
