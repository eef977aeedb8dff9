package eval

import "math"

// sweep measures one segment of a Ranker. Arrays of two have the negatives, and then the positives.
type sweep struct {
	// open says that the current run of samples has some of this segment.
	open bool
	// total is the weight of all samples, and passed that of the ones below the current score.
	total, passed [2]float64

	// tied has the weights of the samples with the current score by bucket, and buckets lists those that have any.
	score   float64
	tied    [Buckets][2]float64
	buckets []uint8
	// placed has the shares of the other label that a sample is rightly ordered with. Both means are the AUC.
	placed [2]Ratio
	// precise has the precision at each positive. A sample also moves the precision at the positives below it: raises and
	// lowers sum up by how much, and moved has the effect of each bucket.
	precise        Ratio
	raises, lowers float64
	moved          [Buckets]float64
	curve          []Threshold

	// group is the current one, in which ranks counts the different scores.
	group      list
	ranks      uint32
	bucket     uint8
	gauc, ndcg Ratio
	ungraded   bool
}

func (w *sweep) expect(s *Sample) { w.total[s.class()] += float64(s.Weight) }

func (w *sweep) addToTie(s *Sample) {
	if w.tied[s.Bucket] == [2]float64{} {
		w.buckets = append(w.buckets, s.Bucket)
	}
	w.tied[s.Bucket][s.class()] += float64(s.Weight)
	w.score = s.Score
}

func (w *sweep) endTie() {
	var tied [2]float64
	for _, b := range w.buckets {
		tied[0] += w.tied[b][0]
		tied[1] += w.tied[b][1]
	}
	wrong, found := max(tied[0], w.total[0]-w.passed[0]), max(tied[1], w.total[1]-w.passed[1])
	at := Threshold{Score: w.score, Precision: found / (found + wrong), Recall: found / w.total[1], FalsePositiveRate: wrong / w.total[0]}
	const step = 0.02
	if n := len(w.curve); n == 0 || w.curve[n-1].Recall-at.Recall > step || w.curve[n-1].FalsePositiveRate-at.FalsePositiveRate > step {
		w.curve = append(w.curve, at)
	}
	w.raises += tied[1] * (1 - at.Precision) / (found + wrong)
	w.lowers += tied[1] * at.Precision / (found + wrong)
	for _, b := range w.buckets {
		negatives, positives := w.tied[b][0], w.tied[b][1]
		w.placed[0].AddValue(b, (found-float64(tied[1]/2))/w.total[1], negatives)
		w.placed[1].AddValue(b, (w.passed[0]+float64(tied[0]/2))/w.total[0], positives)
		w.precise.AddValue(b, at.Precision, positives)
		w.moved[b] += float64(positives*w.raises) - float64(negatives*w.lowers)
		w.tied[b] = [2]float64{}
	}
	w.passed[0] += tied[0]
	w.passed[1] += tied[1]
	w.buckets = w.buckets[:0]
}

func (w *sweep) addToGroup(s *Sample) {
	if w.group.size == 0 || s.Score != w.score {
		w.ranks++
	}
	w.score, w.bucket = s.Score, s.Bucket
	ranked := pair(w.ranks)<<33 | pair(s.class())<<32 | pair(math.Float32bits(s.Weight))
	w.group.add(member{pair: ranked, grade: gradeOf(s.Label)})
}

func (w *sweep) endGroup() {
	if w.group.hasAUC() {
		w.gauc.AddValue(w.bucket, w.group.auc(), w.group.weight())
	}
	ndcg, weight := w.group.ndcg()
	w.ndcg.AddValue(w.bucket, ndcg, weight)
	w.ungraded = w.ungraded || w.group.grades[noGrade] > 0
	w.group, w.ranks = list{}, 0
}

func (w *sweep) ranking() *Ranking {
	r := &Ranking{AUC: Undefined(), AveragePrecision: Undefined(), GAUC: w.gauc.Statistic(true), NDCG: w.ndcg.Statistic(true)}
	if w.ungraded {
		r.NDCG = Undefined()
	}
	if w.total[0] == 0 || w.total[1] == 0 {
		return r
	}
	ofNegatives := w.placed[0].Statistic(true)
	r.AUC, r.AveragePrecision, r.Curve = w.placed[1].Statistic(true), w.precise.Statistic(true), w.curve
	r.AUC.used = min(r.AUC.used, ofNegatives.used)
	for b := range Buckets {
		r.AUC.influence[b] += ofNegatives.influence[b]
		r.AveragePrecision.influence[b] += w.moved[b] / w.total[1]
	}
	return r
}
