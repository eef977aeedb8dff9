package chain

import "time"

// All numbers that decide what becomes of a period, besides timespan.LastingPeriods and those in the gate's file of this name.
const (
	daySeconds = 24 * 60 * 60
	// lateSeconds is how much the model may have learned after some records for those to still give an update. That covers a Friday's
	// file that is repaired on Monday. Older ones would set the level of today's predictions to that of their day.
	lateSeconds = 3 * daySeconds
	// lastingMax bounds the periods that are tried together as a lasting change.
	lastingMax = 14
	// Without a success in between, the first retry comes after retryPause, and later ones at least every retryPauseMax.
	retryPause, retryPauseMax = time.Minute, 24 * time.Hour
)
