package chain

// Releases up to 0.9 stored flags in the place of Link.Cause and File.State. Only this file reads them, and nothing writes them.

type oldLinkFlags struct {
	OldLeftOut bool `json:"left_out,omitempty"`
	OldEarly   bool `json:"early,omitempty"`
}

type oldFileFlags struct {
	OldPlausible bool `json:"plausible,omitempty"`
}

// migrate derives the states of a link that was stored without them.
func (l *Link) migrate() {
	if l.State != Aside || l.Cause != "" {
		return
	}
	l.Cause = l.oldCause()
	l.oldLinkFlags = oldLinkFlags{}
	for i := range l.Files {
		f := &l.Files[i]
		if l.Cause.In(Failed, Skipped) {
			f.State = f.oldState(l.Cause)
		}
		f.oldFileFlags = oldFileFlags{}
	}
}

func (l *Link) oldCause() FileState {
	switch {
	case l.Hash != "":
		return RolledBack
	case l.OldLeftOut, l.Job == "" && l.Why == "left out": // up to 0.7, only these words said so
		return LeftOut
	case l.OldEarly:
		return Early
	case l.Job != "" || l.Reviewed:
		return Failed
	}
	return Skipped
}

func (f *File) oldState(cause FileState) FileState {
	switch {
	case f.HeldBack == "":
		return ""
	case f.Overruled:
		return Released
	case f.OldPlausible && f.Short:
		return Unfinished
	case f.OldPlausible, cause == Skipped: // the latter is a backfill that no retraining reads
		return Unusual
	}
	return HeldBack
}
