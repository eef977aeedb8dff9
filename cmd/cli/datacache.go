package cli

import (
	"fmt"
	"os"

	"github.com/fathom-train/fathom/proto/fault"
	"github.com/fathom-train/fathom/worker/dataset"
)

// dataCacheEnv says where copies of data are kept on disk, and how much of them. The
// processes of a local cluster inherit it.
const dataCacheEnv = "FATHOM_DATA_CACHE"

func setDataCache() error {
	setting := os.Getenv(dataCacheEnv)
	if setting == "" {
		return nil
	}
	if err := dataset.SetCache(setting); err != nil {
		return fault.Input(fmt.Errorf("%s: %w; want DIR or DIR,SIZE", dataCacheEnv, err))
	}
	return nil
}
