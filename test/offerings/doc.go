// Package offerings tests the examples postgres, certificate and cache on a host with operators, for two consumers who choose the
// same names.
package offerings
