package operationspec

import (
	"time"

	"github.com/robfig/cron/v3"
)

const (
	// allHours are the bits of a schedule that runs in each hour. That one keeps its pace when the clocks change.
	allHours = 1<<24 - 1
	// maxOffset is more than any time zone differs from UTC.
	maxOffset = 24 * time.Hour
)

// wallClock runs when the clocks first reach or pass a scheduled time. cron alone leaves out a time that they skip, and repeats one that
// they show twice.
type wallClock struct{ times cron.Schedule }

// Next implements cron.Schedule, in the time zone of its argument.
func (w wallClock) Next(after time.Time) time.Time {
	for shown := w.times.Next(after.UTC().Add(offsetAt(after))); !shown.IsZero(); shown = w.times.Next(shown) {
		if at := firstReached(shown, after.Location()); at.After(after) {
			return at
		}
	}
	return time.Time{}
}

// firstReached is when the clocks of a zone first reach or pass a reading, which is given as a time in UTC.
func firstReached(shown time.Time, zone *time.Location) time.Time {
	for from := shown.Add(-maxOffset).In(zone); ; {
		at := shown.Add(-offsetAt(from))
		switch _, end := from.ZoneBounds(); {
		case at.Before(from):
			return from
		case at.Before(end) || !end.After(from):
			return at
		default:
			from = end
		}
	}
}

func offsetAt(at time.Time) time.Duration {
	_, seconds := at.Zone()
	return time.Duration(seconds) * time.Second
}
