package engine

import "sync"

// held has the loaded tables of all models, by the checksums of their files, so that models share identical tables.
var held = heldTables{all: map[string]*heldTable{}}

type heldTables struct {
	loading sync.Mutex // held while loading, so that no table is loaded twice
	mu      sync.Mutex // guards all; held only briefly
	all     map[string]*heldTable
}

type heldTable struct {
	*packed
	users int
}

// get returns the table with a checksum, loading it if necessary. The caller releases it with letGo.
func (h *heldTables) get(sum string, load func() (*packed, error)) (*packed, error) {
	h.loading.Lock()
	defer h.loading.Unlock()
	if t := h.use(sum); t != nil {
		return t, nil
	}
	p, err := load()
	if err != nil {
		return nil, err
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	h.all[sum] = &heldTable{p, 1}
	return p, nil
}

func (h *heldTables) use(sum string) *packed {
	h.mu.Lock()
	defer h.mu.Unlock()
	t := h.all[sum]
	if t == nil {
		return nil
	}
	t.users++
	return t.packed
}

// has reports whether a model has the table.
func (h *heldTables) has(sum string) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.all[sum] != nil
}

// letGo frees a table when no other model has it.
func (h *heldTables) letGo(sum string) {
	h.mu.Lock()
	defer h.mu.Unlock()
	t := h.all[sum]
	if t.users--; t.users == 0 {
		delete(h.all, sum)
		t.rows.close()
	}
}
