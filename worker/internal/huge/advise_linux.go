package huge

import "golang.org/x/sys/unix"

// advise only gives advice, which may be refused. The second call drops the small pages of reused memory, which hold nothing but zeros.
func advise(pages []byte) {
	if unix.Madvise(pages, unix.MADV_HUGEPAGE) == nil {
		_ = unix.Madvise(pages, unix.MADV_DONTNEED)
	}
}

// populate is refused before Linux 5.14, and the pages then come with their first write.
func populate(pages []byte) { _ = unix.Madvise(pages, unix.MADV_POPULATE_WRITE) }
