// Package platforms tests the command on other platforms, under emulation: the Windows client under
// Wine, and a node for arm64 under qemu-user. The steps windows and arm64 of .ci/run build the
// binaries, and run the tests in a network namespace.
package platforms
