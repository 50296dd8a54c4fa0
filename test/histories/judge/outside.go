package judge

import "strings"

// Who is one of three instances with the same name.
type Who int

// Production and Staging are in two namespaces of one consumer. Stranger is another consumer's.
const (
	Production Who = iota
	Staging
	Stranger
	Instances = 3
)

func (w Who) String() string { return [Instances]string{"production", "staging", "stranger"}[w] }

func (w Who) hasConsumerOf(other Who) bool { return (w == Stranger) == (other == Stranger) }

// Name is an outside name, such as old-first-true. Its parts come from the edition, the user's file and the provider's profile.
type Name string

func (n Name) fitsEdition(e Edition) bool { return strings.HasPrefix(string(n), "new-") == e.Renamed }
func (n Name) fitsFile(f File) bool       { return strings.Contains(string(n), "-second-") == f.Switched }
func (n Name) fitsProfile(v View) bool    { return strings.HasSuffix(string(n), "-false") == v.Unlisted }

// Database is data that an operator keeps under an outside name.
type Database struct {
	// ID differs from that of an earlier database with the name.
	ID string
	// Writer is the instance that has used it last.
	Writer Who
}

// Instance is what people can see of an instance whose data is outside.
type Instance struct {
	File                             File
	Exists, Deleting, Ready, Waiting bool
	NamesWayOut                      bool
	// RejectsEdition says that the status tells why the instance stays on its revision.
	RejectsEdition bool
	// Uses is the name in its child, which may be an orphan; empty if there is no child.
	Uses Name
	// IsTuned says that the child has the value of the added field, and ReportsTuning that a condition names this field.
	IsTuned, ReportsTuning bool
}

// IsLiving says whether the instance exists and is not being deleted.
func (i Instance) IsLiving() bool { return i.Exists && !i.Deleting }

func (i Instance) hasData() bool { return i.IsLiving() && i.Uses != "" }

// Outside is the part of a View that is about outside names.
type Outside struct {
	Instances [Instances]Instance
	Databases map[Name]Database
	// RollingOut says that instances may have an earlier edition.
	RollingOut bool
}

func (o Outside) usersOf(name Name) (users []Who) {
	for who := range Who(Instances) {
		if o.Instances[who].hasData() && o.Instances[who].Uses == name {
			users = append(users, who)
		}
	}
	return users
}
