package main

import (
	"fmt"
	"html"
	"slices"
	"strings"
)

// Sizes of the plot, in pixels.
const (
	plotColumns = 3
	panelWidth  = 350
	panelHeight = 195
	labelWidth  = 145
	barWidth    = 135 // of the quickest system of a workload
	barPitch    = 19
)

// plot returns an SVG with one panel for each workload, and in it a bar for each system's rate. It
// leaves out a workload without peers, and one whose rate is given and not measured.
func plot(rows []row) string {
	var panels [][]row
	for _, w := range workloads() {
		of := slices.DeleteFunc(slices.Clone(rows), func(r row) bool { return r.Workload != w.name })
		if len(of) > 1 && w.load.Rate == 0 {
			panels = append(panels, of)
		}
	}
	var b strings.Builder
	fmt.Fprintf(&b, `<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 %d %d" font-size="12" `+
		`font-family="Helvetica, Arial, sans-serif" fill="#222">`+"\n"+
		`<rect width="100%%" height="100%%" fill="white"/>`+"\n",
		plotColumns*panelWidth, (len(panels)+plotColumns-1)/plotColumns*panelHeight+10)
	for i, panel := range panels {
		x, y := i%plotColumns*panelWidth+10, i/plotColumns*panelHeight+24
		fmt.Fprintf(&b, `<text x="%d" y="%d" font-size="14"><tspan font-weight="bold">%s</tspan>`+
			`, operations a second</text>`+"\n", x, y, html.EscapeString(panel[0].Workload))
		most := 1.0
		for _, r := range panel {
			most = max(most, r.OpsPerSecond)
		}
		for _, r := range panel {
			y += barPitch
			colour, width := "#a8a8a8", barWidth*r.OpsPerSecond/most
			if strings.HasPrefix(r.System, ringfenceSystem().name) {
				colour = "#1f77b4"
			}
			fmt.Fprintf(&b, `<text x="%d" y="%d">%s</text>`+
				`<rect x="%d" y="%d" width="%.1f" height="14" fill="%s"/>`+
				`<text x="%.1f" y="%[2]d">%[9]s</text>`+"\n",
				x, y, html.EscapeString(r.name()), x+labelWidth, y-11, width, colour,
				float64(x+labelWidth+4)+width, number(r.OpsPerSecond))
		}
	}
	return b.String() + "</svg>\n"
}
