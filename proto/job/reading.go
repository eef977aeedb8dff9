package job

import "slices"

// The versions of the rules by which values are read (Data.Rules).
const (
	// RulesFirst takes every text as it stands; only the empty one is missing.
	RulesFirst = 1
	// RulesNormal gives spellings of one value one key: see worker/dataset.
	RulesNormal = 2
	// RulesPortable reads one table alike from more writers, such as durations in Parquet: docs/data.md
	// lists the differences.
	RulesPortable = 3
	// RulesRecords reads values as RulesPortable does, and differs in how records count: weights are relative, holdouts and
	// folds follow from a record's Identity, target statistics suit their task, and missing labels do not bias Task.Given.
	RulesRecords = 4

	// RulesDefault is the version that every new job gets.
	RulesDefault = RulesRecords
)

// keepRules has a warm start read values as the earlier model did. Of what RulesRecords changes, only statistics are part of a model.
func (d *Data) keepRules(was *Data) {
	free := min(d.Rules, was.Rules) >= RulesPortable && !was.HasStatistics()
	if d.Format == FormatSynthetic || was.Format == FormatSynthetic || d.Rules == was.Rules || free && d.Rules > was.Rules {
		return
	}
	if d.Rules = was.Rules; d.Rules < RulesNormal || d.Quotes == QuotesAuto {
		d.Quotes = d.DefaultQuotes() // it was a default of the newer rules
	}
}

// The values of Data.Quotes.
const (
	QuotesDouble    = "double"
	QuotesBackslash = "backslash"
	QuotesNone      = "none"
	// QuotesAuto is QuotesDouble, except in a TSV file that has no quoted values or has other quotes.
	QuotesAuto = "auto"
)

// DefaultQuotes returns what Quotes is by default, which depends on the format and the rules.
func (d *Data) DefaultQuotes() string {
	switch {
	case d.Rules < RulesNormal: // these have no such setting
		return ""
	case d.Rules >= RulesPortable && d.Format == FormatTSV:
		return QuotesAuto
	}
	return d.format().Quotes
}

// The values of Data.DateOrder.
const (
	DayFirst   = "dmy"
	MonthFirst = "mdy"
)

// FieldsMax is the most fields that a job may have.
const FieldsMax = fieldsMax

// The values of Field.KeepValues.
const (
	KeepFirst = "first"
	KeepLast  = "last"
)

// MissingTexts returns the texts that mean that a value is missing where Data.Missing
// is empty: what databases, pandas, Spark and spreadsheets write. NA is not one of them,
// because it is also a country.
func MissingTexts() []string {
	return []string{"NaN", "nan", "NULL", "null", "None", `\N`, "N/A", "n/a", "#N/A", "<NA>"}
}

// AllMissing returns the texts that mean that a value is missing in these data.
func (d Data) AllMissing() []string {
	if len(d.Missing) == 0 {
		return MissingTexts()
	}
	return slices.Clone(d.Missing)
}

// reading checks the settings of how values are read.
func (c *checker) reading(d *Data) {
	f := d.format()
	if d.Quotes != "" && !delimited(f) {
		c.fault("spec.data.quotes", "only %s files have quotes", those(delimited))
	}
	if d.Decimal != "" && !delimited(f) {
		c.fault("spec.data.decimal", "only %s files have a decimal separator", those(delimited))
	}
	if d.Rules < RulesNormal && (d.Quotes != "" || d.Encoding != "" || d.PositiveLabel != "" || len(d.Missing) > 0) {
		c.fault("spec.data.rules", "quotes, encoding, missing and positive_label need rules: %d", RulesNormal)
	}
	for i, f := range d.Fields {
		if f.KeepValues != "" && f.Type == "numeric" && f.Sequence == "" {
			c.fault(at("spec.data.fields", i)+".keep_values", "a numeric field has one value")
		}
	}
}
