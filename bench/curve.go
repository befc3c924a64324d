package bench

// Curve is the goodput of a bottleneck against the load that it was offered.
type Curve struct {
	Name     string       `json:"name"`
	Capacity float64      `json:"capacity_per_s"` // in a closed loop
	Points   []CurvePoint `json:"points"`
}

// CurvePoint is one rate of an open loop.
type CurvePoint struct {
	Factor     float64 `json:"factor"`        // the intended rate, divided by the capacity
	Offered    float64 `json:"offered_per_s"` // calls that really began
	Goodput    float64 `json:"goodput_per_s"` // calls that succeeded before their deadline
	MayHaveRun float64 `json:"may_have_run"`  // share of the offered calls
	Elections  float64 `json:"elections"`
}
