package checkpoint

import "testing"

func TestOnlyFoldersWithTwoSpellingsAreRefused(t *testing.T) {
	for location, refused := range map[string]bool{
		"s3://shop/my%20events": true, "azblob://shop/a#1": true,
		"s3://shop/my events#1?endpoint=http%3A%2F%2Flocalhost": false, "file:///my%20events": false, "/my%20events": false,
	} {
		if err := CheckSpelling(location); (err != nil) != refused {
			t.Errorf("%s: %v", location, err)
		}
	}
}
