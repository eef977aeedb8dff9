package job

// LacksCheckpointDir returns a setting that needs spec.checkpoint.dir, if the job has none. otherwise continues an error message with
// how to do without it, and may be empty.
func (j *Job) LacksCheckpointDir() (setting, otherwise string) {
	spec := &j.Spec
	switch {
	case spec.Checkpoint.Dir != "":
		return "", ""
	case spec.Data.Events != nil:
		return "spec.data.events", "; the workers write the records beside the checkpoints"
	case len(spec.Data.SideTables) > 0:
		return "spec.data.side_tables", "; the workers copy the tables beside the checkpoints"
	case spec.Train.RestoreBest:
		return "spec.train.restore_best", "; or set restore_best: false to end with the last model"
	case len(j.FinalSplits()) > 0:
		return "spec.train.final_stage", "; or remove final_stage"
	case spec.Budget.Serves():
		return "spec.budget.serving", ""
	case spec.Checkpoint.AtEnd:
		return "spec.checkpoint.at_end", ""
	case spec.Search != nil && spec.Search.KeepSupernet:
		return "spec.search.keep_supernet", ""
	case spec.Checkpoint.EverySteps > 0:
		return "spec.checkpoint.every_steps", ""
	case spec.Checkpoint.EveryMinutes > 0:
		return "spec.checkpoint.every_minutes", ""
	}
	return "", ""
}
