// Package scale measures on real processes what docs/scaling.md claims. By default every test runs at a small size and
// checks its property. With -scale.full it runs at a large size, and -v prints the figures:
//
//	FATHOM_TESTS=long go test ./e2e/scale -v -timeout 2h -run NAME -scale.full
package scale
