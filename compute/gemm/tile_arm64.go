package gemm

// tileVector is tilePortable for a full tile.
func tileVector(k int, a, b, c *float32, ldc int, load bool) {
	tilesDirectVector(1, k, a, 1, tileM, b, tileN, c, ldc, load)
}

// termCost is the time of a term in panelVector, as a multiple of its time in a tile. That kernel loads a vector for each
// multiply-add; estimates for Neoverse cores range from 1.4 to 2.2.
const termCost = 2
