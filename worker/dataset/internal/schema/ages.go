package schema

// ReadsTimes reports whether the values of a field's column must be times, as those of a part or an age.
func (f *Field) ReadsTimes() bool { return f.Part != "" || f.Until != nil }

// addUntil makes the field an age, unless column is empty. read returns the place of a column.
func (f *Field) addUntil(column string, read func(column string) int) {
	if column != "" {
		f.Until = &Field{Name: f.Name, Column: column, TimeFormat: f.TimeFormat, Dated: f.Dated, Col: read(column)}
	}
}
