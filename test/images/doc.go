// Package images tests a Function with an image from kubectl to the host. The host's pods are simulated, so the function's binary runs
// beside them with their certificates.
package images
