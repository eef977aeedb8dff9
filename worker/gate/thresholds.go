package gate

import "github.com/fathom-train/fathom/worker/internal/change"

// All numbers that decide a verdict, besides job.Gate, timespan.LastingPeriods and those of package change. A check fails only if a
// difference is both beyond its threshold and too large to be chance.
const (
	// window is how many recent periods are the reference: two weeks of days.
	window = 14
	// sigmas is how many standard errors a difference must exceed.
	sigmas = change.Sigmas
	// lostRatio is the factor by which a share of the labels changes if they are damaged.
	lostRatio = 10
	// leastAUCDrop is the least change that counts for a model that is only slightly better than guessing, and leastShareChange for rare classes.
	leastAUCDrop, leastShareChange = 0.07, 0.02
	// guessing is the highest AUC that may count as no better than guessing.
	guessing = 0.55
	// noiseMax is the largest standard error of a metric that is worth keeping. It takes about eight records of a class.
	noiseMax = 0.1

	// leastSizes is how many numbers other than 0 the quartiles of a period take.
	leastSizes = 50

	// leastLabels is how many equal labels are suspicious when there is nothing to compare with.
	leastLabels = 1000
	// It takes leastNumbers numbers to trust their deviation, and leastPairs pairs of equal values to estimate a cardinality.
	leastNumbers, leastPairs = 10, 100
	// leastRecords is how many records it takes to compare a follower's models on a holdout, and the events of a log with earlier ones.
	leastRecords = 200

	// leastRecordsShare is the share of the current model's training records below which a model from scratch gets no benefit of the doubt.
	leastRecordsShare = 0.8

	// shortDay is the least number of seconds that the records of a whole day span.
	shortDay = 20 * 60 * 60
	// piecesLeast is how many recent periods must continue a day for days to be known to come in pieces.
	piecesLeast = 3

	// A retrained model is clearly worse if it loses more than closeAUC, or if its loss is higher by the fraction closeLoss.
	closeAUC, closeLoss = 0.01, 0.02

	// outsideShare is how many of an update's events may have wrong times, which do no harm unless they are many.
	outsideShare = 0.05
	// A pause before or within an update is suspicious if it is longer than this share of the log, and than a week in microseconds.
	pauseShare, pauseLeast = 0.25, 7 * 86_400 * 1_000_000
	// listsDrop is the fraction of the reported recall that the finished model may lack.
	listsDrop = 0.3
)
