package cli

// NewImportCommand is for the tests of the offline commands.
var NewImportCommand = newImportCommand
