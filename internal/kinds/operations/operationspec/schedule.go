package operationspec

import (
	"errors"
	"slices"
	"sort"
	"strings"
	"time"
	_ "time/tzdata" // krop's image has no time zones

	"github.com/robfig/cron/v3"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

const (
	// lookBack is how old a missed time may be. cron looks five years ahead, and February 29 comes every four.
	lookBack = 4 * 365 * 24 * time.Hour
	// maxPeriods bounds status.handled. A period begins after each outage and each jump of the clock.
	maxPeriods = 8
)

// Schedule is a schedule in its time zone.
type Schedule struct {
	times cron.Schedule
	zone  *time.Location
}

func parseZone(name string) (*time.Location, error) {
	zone, err := time.LoadLocation(name)
	if err != nil || strings.EqualFold(name, "Local") {
		return nil, errors.New("expected the name of a time zone, such as Europe/Berlin")
	}
	return zone, nil
}

// ParseSchedule parses the schedule of a CronJob.
func ParseSchedule(text string, zone *time.Location) (Schedule, error) {
	if strings.Contains(text, "TZ") {
		return Schedule{}, errors.New("name the time zone in spec.timeZone")
	}
	times, err := cron.ParseStandard(text)
	if err != nil {
		return Schedule{}, err
	}
	if delay, is := times.(cron.ConstantDelaySchedule); is {
		if every, _ := time.ParseDuration(strings.TrimPrefix(text, "@every ")); every != delay.Delay {
			return Schedule{}, errors.New("expected a positive number of whole seconds after @every")
		}
		times = multiplesOf(delay.Delay)
	}
	if fields, is := times.(*cron.SpecSchedule); is && fields.Hour&allHours != allHours {
		times = wallClock{fields}
	}
	if times.Next(time.Unix(0, 0).UTC()).IsZero() {
		return Schedule{}, errors.New("this date does not exist")
	}
	return Schedule{times: times, zone: zone}, nil
}

// multiplesOf is @every. cron counts from the time at which it is asked, on which replicas would not agree.
type multiplesOf time.Duration

func (m multiplesOf) Next(after time.Time) time.Time {
	return after.Truncate(time.Duration(m)).Add(time.Duration(m))
}

// Next is the first scheduled time after a time.
func (s Schedule) Next(after time.Time) time.Time { return s.times.Next(after.In(s.zone)).UTC() }

// latest is the last scheduled time that is not after now. cron can only look ahead, so this bisects.
func (s Schedule) latest(now time.Time) (_ time.Time, found bool) {
	after := func(secondsAgo int) time.Time { return s.Next(now.Add(-time.Duration(secondsAgo) * time.Second)) }
	most := int(lookBack / time.Second)
	ago := sort.Search(most, func(ago int) bool { next := after(ago); return !next.IsZero() && !next.After(now) })
	return after(ago), ago < most
}

// Due returns the scheduled time for which a run has to start now. It looks at no clock. Only the last one can be due, and only if it
// was not handled: so no time runs twice if the clock is set back, and the schedule goes on after the clock was far ahead.
func (s Schedule) Due(handled []v1alpha1.Period, now time.Time) (_ time.Time, isDue bool) {
	at, found := s.latest(now)
	return at, found && !slices.ContainsFunc(handled, func(p v1alpha1.Period) bool { return !at.Before(p.From.Time) && !at.After(p.To.Time) })
}

// Handle returns the periods with a time that was due. If there are too many, it closes the smallest gap.
func (s Schedule) Handle(handled []v1alpha1.Period, at time.Time) []v1alpha1.Period {
	handled = slices.Clone(handled)
	i := sort.Search(len(handled), func(i int) bool { return handled[i].From.After(at) })
	if i > 0 && s.Next(handled[i-1].To.Time).Equal(at) {
		handled[i-1].To = metav1.NewTime(at)
		return handled
	}
	handled = slices.Insert(handled, i, v1alpha1.Period{From: metav1.NewTime(at), To: metav1.NewTime(at)})
	if len(handled) <= maxPeriods {
		return handled
	}
	gap := func(i int) time.Duration { return handled[i].From.Sub(handled[i-1].To.Time) }
	smallest := 1
	for i := 2; i < len(handled); i++ {
		if gap(i) < gap(smallest) {
			smallest = i
		}
	}
	handled[smallest-1].To = handled[smallest].To
	return slices.Delete(handled, smallest, smallest+1)
}

// Until has all times up to one.
func Until(last time.Time) []v1alpha1.Period {
	return []v1alpha1.Period{{From: metav1.Unix(0, 0), To: metav1.NewTime(last).Rfc3339Copy()}}
}
