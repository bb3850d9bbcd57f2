package holdfast

import (
	"syscall"
	"time"
	"unsafe"
)

// leaseClock reads CLOCK_BOOTTIME. Unlike Go's monotonic clock, it keeps counting while the machine is suspended.
// Each reading is a system call.
func leaseClock() time.Duration {
	const clockBoottime = 7
	var now syscall.Timespec
	_, _, errno := syscall.RawSyscall(syscall.SYS_CLOCK_GETTIME, clockBoottime, uintptr(unsafe.Pointer(&now)), 0)
	if errno != 0 {
		return portableClock.now() // Some sandboxes do not implement this clock.
	}
	return time.Duration(now.Nano())
}
