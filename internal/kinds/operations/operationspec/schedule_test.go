package operationspec

import (
	"math/rand/v2"
	"testing"
	"time"
)

func scheduleOf(t *testing.T, text, zone string) Schedule {
	t.Helper()
	in, err := parseZone(zone)
	if err != nil {
		t.Fatal(err)
	}
	schedule, err := ParseSchedule(text, in)
	if err != nil {
		t.Fatal(err)
	}
	return schedule
}

func TestTheLastScheduledTimeIsDue(t *testing.T) {
	for _, c := range []struct{ schedule, zone, now, want string }{
		{"0 3 * * *", "", "2026-07-01T03:00:00Z", "2026-07-01T03:00:00Z"},
		{"0 3 * * *", "", "2026-07-01T02:59:59.9Z", "2026-06-30T03:00:00Z"},
		{"0 3 * * *", "Europe/Berlin", "2026-07-01T12:00:00Z", "2026-07-01T01:00:00Z"},
		{"0 3 * * *", "Europe/Berlin", "2026-12-01T12:00:00Z", "2026-12-01T02:00:00Z"},
		{"30 2 * * *", "Europe/Berlin", "2026-03-29T12:00:00Z", "2026-03-29T01:00:00Z"}, // that day has no 2:30
		{"30 2 * * *", "Europe/Berlin", "2026-10-25T12:00:00Z", "2026-10-25T00:30:00Z"}, // and that one has two
		{"30 * * * *", "Europe/Berlin", "2026-10-25T01:40:00Z", "2026-10-25T01:30:00Z"},
		{"@daily", "Asia/Kathmandu", "2026-07-01T12:00:00Z", "2026-06-30T18:15:00Z"},
		{"0 0 29 2 *", "", "2027-07-01T00:00:00Z", "2024-02-29T00:00:00Z"},
		{"@every 90s", "", "2026-07-01T00:02:00.5Z", "2026-07-01T00:01:30Z"},
	} {
		now, _ := time.Parse(time.RFC3339, c.now)
		if at, isDue := scheduleOf(t, c.schedule, c.zone).Due(nil, now); !isDue || at.Format(time.RFC3339) != c.want {
			t.Errorf("%v: got %v, %t", c, at, isDue)
		}
	}
}

// The clock mostly goes on, and sometimes jumps by up to a year in either direction.
func TestNoTimeRunsTwiceAndNoneIsSkippedWhateverTheClockDoes(t *testing.T) {
	for seed := range uint64(40) {
		random := rand.New(rand.NewPCG(seed, 1))
		schedule := scheduleOf(t, []string{"*/10 * * * *", "30 2 * * *", "@every 7m", "0 9-17 * * 1-5"}[seed%4], []string{"", "Europe/Berlin", "America/New_York"}[seed%3])
		now := time.Date(2026, 3, 1, 0, 0, 0, 0, time.UTC).Add(time.Duration(random.Int64N(int64(300 * 24 * time.Hour))))
		began, highest, handled, ran := now, now, Until(now), map[int64]bool{}
		for range 100 {
			next, isJump := schedule.Next(now), random.IntN(5) == 0
			if now = next.Add(time.Duration(random.Int64N(int64(time.Minute)))); isJump {
				now = now.Add(time.Duration(random.Int64N(2000)-1000) * []time.Duration{time.Second, time.Minute, 8 * time.Hour}[random.IntN(3)])
			}
			at, isDue := schedule.Due(handled, now)
			switch {
			case isDue && (ran[at.Unix()] || at.After(now) || !at.After(began) || !schedule.Next(at).After(now)):
				t.Fatalf("seed %d: %v is due at %v, after %v", seed, at, now, handled)
			case !isJump && next.After(highest) && (!isDue || !at.Equal(next)):
				t.Fatalf("seed %d: %v is not due at %v, after %v", seed, next, now, handled)
			case isDue:
				ran[at.Unix()], handled = true, schedule.Handle(handled, at)
			}
			if now.After(highest) {
				highest = now
			}
			if _, again := schedule.Due(handled, now); again || len(handled) > maxPeriods {
				t.Fatalf("seed %d: at %v, these are handled: %v", seed, now, handled)
			}
		}
	}
}

func TestAScheduleGoesOnAfterTheClockWasFarAhead(t *testing.T) {
	schedule, today := scheduleOf(t, "@hourly", ""), time.Date(2026, 7, 1, 0, 0, 0, 0, time.UTC)
	handled := Until(today)
	runsAt := func(from time.Time) (count int) {
		for hour := range 100 {
			if at, isDue := schedule.Due(handled, from.Add(time.Duration(hour)*time.Hour)); isDue {
				handled, count = schedule.Handle(handled, at), count+1
			}
		}
		return count
	}
	if ahead, back := runsAt(today.AddDate(1, 0, 0)), runsAt(today); ahead != 100 || back != 99 || len(handled) != 2 {
		t.Errorf("%d runs ahead, %d back, and %v", ahead, back, handled)
	}
}

// Havana and Santiago change their clocks at midnight, and Lord Howe by half an hour. The year is a leap year.
func TestANightlyScheduleRunsOnceOnEachDayOfTheYear(t *testing.T) {
	for _, zone := range []string{"Europe/Berlin", "America/New_York", "America/Havana", "America/Santiago", "Australia/Lord_Howe", "UTC"} {
		for _, text := range []string{"@daily", "30 1 * * *", "0 2 * * *", "15 2 * * *", "0 3 * * *", "30 23 * * *"} {
			schedule := scheduleOf(t, text, zone)
			at := time.Date(2040, 1, 1, 0, 0, -1, 0, schedule.zone)
			handled := Until(at)
			for day := range 368 {
				at = schedule.Next(at)
				due, isDue := schedule.Due(handled, at)
				handled = schedule.Handle(handled, due)
				_, again := schedule.Due(handled, at.Add(time.Hour))
				if local := at.In(schedule.zone); local.YearDay() != day%366+1 || !isDue || !due.Equal(at) || again {
					t.Fatalf("%s in %s: run %d is at %v; due at %v: %t, an hour later: %t", text, zone, day+1, local, due, isDue, again)
				}
			}
		}
	}
}
