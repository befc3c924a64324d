package cmd

import "testing"

// The test kits get the classes that the application's nodes run.
func TestHostedFollowsNoStock(t *testing.T) {
	for _, noStock := range []bool{false, true} {
		if classes, _ := (App{NoStock: noStock}).Hosted(); noStock != (len(classes) == 0) {
			t.Errorf("NoStock %v: %d classes", noStock, len(classes))
		}
	}
}
