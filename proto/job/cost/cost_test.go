package cost

import "testing"

var criteo = Job{Batch: 65536, Lanes: 64, Shards: 32, Replicas: 3, Depth: 1, Fields: 39, Numbers: 13, Width: 17, Weights: 573601, DenseBytes: 2294404, ShardBytes: 998400, Relayed: true}

func TestTheScarceResourceIsNamed(t *testing.T) {
	for _, c := range []struct {
		want    string
		workers int
		change  func(*Job, *Machines)
	}{
		{"the workers' processors", 1, func(*Job, *Machines) {}},
		{"the number of lanes", 64, func(j *Job, _ *Machines) { j.Lanes = 4 }},
		{"the workers' network", 1, func(_ *Job, m *Machines) { m.Link = 1e6 }},
		{"the servers' network", 64, func(j *Job, m *Machines) { j.Relayed, m.Link = false, 1e8 }},
		{"the servers' disks", 64, func(_ *Job, m *Machines) { m.Disk = 10e6 }},
		{"the servers' processors", 64, func(j *Job, _ *Machines) { j.Shards, j.Batch, j.Depth = 1024, 1024, 3 }},
		{"the servers' processors", 64, func(_ *Job, m *Machines) { m.Cores, m.ServerCores = 64, 1 }},
		{"the time from pull to update", 16, func(_ *Job, m *Machines) { m.RoundTrip = 0.1 }},
	} {
		j, m := criteo, Typical()
		c.change(&j, &m)
		if got := Estimate(j, m, c.workers, 32); got.Bound != c.want {
			t.Errorf("%+v, want %s", got, c.want)
		}
	}
}

func TestAModelWithoutDenseTensorsOnOneMachine(t *testing.T) {
	if got := Estimate(Job{Batch: 1, Lanes: 4, Shards: 1, Replicas: 1, Fields: 1, Width: 1}, Typical(), 1, 1); !(got.Seconds > 0 && got.Seconds < 0.01) {
		t.Errorf("%+v", got)
	}
}

func TestMoreMachinesDivideTheWorkBesideTheStepsButNotTheSort(t *testing.T) {
	m := Typical()
	if one, two := FirstPass(criteo, m, 1e9, 1), FirstPass(criteo, m, 1e9, 2); one != 2*two {
		t.Errorf("the first pass takes %v s with one worker, and %v s with two", one, two)
	}
	if one, many := Evaluation(criteo, m, 1e8, 1e8, 1), Evaluation(criteo, m, 1e8, 1e8, 1e6); many > one/10 || many < 1e8*perSorted {
		t.Errorf("an evaluation takes %v s with one worker, and %v s with a million", one, many)
	}
	if most, beyond := Checkpoint(criteo, m, 1e9, criteo.Shards), Checkpoint(criteo, m, 1e9, 2*criteo.Shards); most != beyond {
		t.Errorf("a checkpoint takes %v s with a server for each shard, and %v s with more", most, beyond)
	}
}
