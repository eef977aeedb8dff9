package engine

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"

	"github.com/fathom-train/fathom/compute/model"
	"github.com/fathom-train/fathom/proto/fault"
	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/ps/artifact"
	"github.com/fathom-train/fathom/worker/dataset"
	"github.com/fathom-train/fathom/worker/dataset/preview"
	"github.com/fathom-train/fathom/worker/internal/recommend/nearest"
)

// CatalogText says how a catalog of text is written. What is empty is as in training, or as the file tells.
type CatalogText struct{ Delimiter, Quotes, Decimal, Encoding string }

// LoadCatalog sets Catalog, which without files is that of the artifact. Call it before the first request.
func (m *Model) LoadCatalog(ctx context.Context, root string, files []string, text CatalogText) (err error) {
	if err := m.Retrieves(); err != nil {
		return err
	}
	items := m.own
	switch {
	case len(files) > 0:
		if items, err = m.listCatalog(ctx, root, files, text); err != nil {
			return err
		}
		if err := m.checkCatalog(files, items); err != nil {
			return err
		}
	case items == nil:
		m.Catalog = nil
		return fault.Input(errors.New("only the model of an event log has its own items: name them with --catalog FILE"))
	case m.Catalog != nil && m.Catalog.Catalog == items:
		return nil
	}
	c, err := m.newCatalog(ctx, items)
	if err == nil {
		m.Catalog = c
	}
	return err
}

// ReplaceCatalog is LoadCatalog while requests run. It must not be called by two goroutines at once, and for the first time
// before any request: from then on, Catalog is nil and CurrentCatalog has the items. After an error, the old ones stay.
func (m *Model) ReplaceCatalog(ctx context.Context, files []string, text CatalogText) error {
	items, err := m.listCatalog(ctx, "", files, text)
	if err != nil {
		return err
	}
	return m.replaceCatalog(ctx, files, items)
}

// ShareCatalog is ReplaceCatalog for files that another version has read. It reads them again only if the versions differ in how they do.
func (m *Model) ShareCatalog(ctx context.Context, read *dataset.Catalog, files []string, text CatalogText) error {
	d, err := m.catalogData(ctx, "", files, text)
	if err != nil {
		return err
	}
	items, err := read.Again(ctx, d)
	if err == nil && !items.SameMemory(&read.Grid) { // the files may have changed since
		err = m.Replacement().OfCatalog(files[0], read, items).Err()
	}
	if err != nil {
		return err
	}
	return m.replaceCatalog(ctx, files, items)
}

func (m *Model) replaceCatalog(ctx context.Context, files []string, items *dataset.Catalog) error {
	if err := m.checkCatalog(files, items); err != nil {
		return err
	}
	c, err := m.newCatalog(ctx, items)
	if err != nil {
		return err
	}
	if m.replaced.Load() == nil {
		m.Catalog = nil
	}
	m.replaced.Store(c)
	return nil
}

// A first catalog with over otherCatalogRatio times the artifact's items is another table, and no version of the artifact's.
const otherCatalogRatio = 10

// checkCatalog compares the items of some files with those in service. The first files are compared with the artifact's items, if it
// has any, and may select few of those, such as today's stock.
func (m *Model) checkCatalog(files []string, items *dataset.Catalog) error {
	check := m.Replacement()
	if old := m.replaced.Load(); old != nil {
		return check.OfCatalog(files[0], old.Catalog, items).Err()
	}
	if m.own == nil || items.Len() > otherCatalogRatio*m.own.Len() {
		return nil
	}
	check.Selects = true
	return check.OfCatalog(files[0], m.own, items).Err()
}

// ReadItems reads a catalog for a model without towers. Its first column has the ids. It can describe items, but not find any.
func (m *Model) ReadItems(ctx context.Context, files []string, text CatalogText) (*Catalog, error) {
	d, err := preview.Recognise(ctx, job.Data{Rules: m.Data.Rules, Missing: m.Data.Missing, Train: files, Delimiter: text.Delimiter, Encoding: text.Encoding})
	if err != nil {
		return nil, fmt.Errorf("the catalog: %w", err)
	}
	first, err := preview.LookAt(ctx, d, "train", 1)
	if err != nil {
		return nil, fmt.Errorf("the catalog: %w", err)
	}
	if len(first.Columns) == 0 {
		return nil, fault.Input(errors.New("the catalog has no column that can be read"))
	}
	if d.Decimal = text.Decimal; d.Decimal == "" && d.Delimiter != "" && d.Delimiter == m.Data.Delimiter {
		d.Decimal = m.Data.Decimal
	}
	d.Catalog = files
	d.Fields = []job.Field{{Name: first.Columns[0], Column: first.Columns[0]}}
	d.Tasks = []job.Task{{Name: "items", Type: model.Retrieval, Item: first.Columns[:1]}}
	items, err := dataset.ListCatalog(ctx, d)
	if err != nil {
		return nil, err
	}
	c := &Catalog{Catalog: items, all: nearest.AllOf(items.Len())}
	c.indexColumns()
	c.columns[0].values.get()
	return c, nil
}

func (m *Model) listCatalog(ctx context.Context, root string, files []string, text CatalogText) (*dataset.Catalog, error) {
	d, err := m.catalogData(ctx, root, files, text)
	if err != nil {
		return nil, err
	}
	return dataset.ListCatalog(ctx, d)
}

// catalogData says how the model reads the files of a catalog.
func (m *Model) catalogData(ctx context.Context, root string, files []string, text CatalogText) (job.Data, error) {
	if err := m.Retrieves(); err != nil {
		return job.Data{}, err
	}
	d := m.Data
	d.Root, d.Catalog, d.Test, d.Encoding = root, files, files, cmp.Or(text.Encoding, d.Encoding)
	if text.Delimiter != "" { // it is only the first one that Fit tries
		d.Format, d.Delimiter = job.FormatCSV, text.Delimiter
	}
	// Fit forgets these settings if the format is not that of training. ListCatalog reports its errors.
	if fitted, err := dataset.Fit(ctx, d); err == nil {
		d = fitted
	}
	d.Quotes, d.Decimal = cmp.Or(text.Quotes, d.Quotes), cmp.Or(text.Decimal, d.Decimal)
	return d, nil
}

// ownItems reads the catalog of the artifact, unless the version before, which may be nil, has the same file.
func (m *Model) ownItems(ctx context.Context, before *Model) (*dataset.Catalog, error) {
	at := m.artifact.Manifest.AttachedAt
	file := m.itemsFile()
	err := file.Read(ctx, at, func(r io.Reader) error { // which compares it with its checksum
		_, err := io.Copy(io.Discard, r)
		return err
	})
	if err != nil {
		return nil, err
	}
	if before != nil && before.own != nil && before.itemsFile().SHA256 == file.SHA256 {
		return before.own.Again(ctx, m.Data.Records(at))
	}
	return dataset.ListCatalog(ctx, m.Data.Records(at))
}

func (m *Model) itemsFile() artifact.File {
	for _, file := range m.artifact.Manifest.Attached {
		if file.Name == job.EventItems {
			return file
		}
	}
	return artifact.File{Name: job.EventItems}
}
