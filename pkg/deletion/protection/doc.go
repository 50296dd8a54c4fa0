// Package protection answers who uses an instance, and what follows for its deletion.
//
// An instance is used by its parent, by the instances in its workspace that read it by name (users.go), and by what a Usage
// declares (declared.go). A request to delete it is then rejected (obstacles.go). If it is deleted all the same, its children stay
// until its users are gone (teardown.go).
//
// Every answer includes all instances that were stored before the question, through any replica. The Index says which kinds have to be read.
package protection
