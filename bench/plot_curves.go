package bench

import "fmt"

// drawCurves draws the goodput of one run against the offered load, both relative to the capacity.
func drawCurves(c canvas, top float64, r *Result) {
	x := axis{0, 2, panelLeft, panelRight, false}
	y := axis{0, 120, top + distHeight - 60, top + 34, false}
	for _, curve := range r.Curves {
		for _, p := range curve.Points {
			x.to = max(x.to, 1.03*p.Offered/curve.Capacity)
			y.to = max(y.to, 105*p.Goodput/curve.Capacity)
		}
	}
	label := textStyle{size: 12, align: 0.5, c: grey}
	c.text(point{panelLeft, top + 20}, fmt.Sprintf("Goodput against offered load, run %d", r.Run),
		textStyle{size: 14, bold: true, c: black})
	for _, v := range x.steps(12) {
		c.line([]point{{x.place(v), y.at}, {x.place(v), y.end}}, 1, false, faint)
		c.text(point{x.place(v), y.at + 18}, number(v)+"×", label)
	}
	for _, v := range y.steps(8) {
		c.line([]point{{x.at, y.place(v)}, {x.end, y.place(v)}}, 1, false, faint)
		c.text(point{x.at - 8, y.place(v) + 4}, number(v)+"%", textStyle{size: 12, align: 1, c: grey})
	}
	c.text(point{(x.at + x.end) / 2, y.at + 38}, "offered load / capacity", label)
	label.turned = true
	c.text(point{26, (y.at + y.end) / 2}, "goodput / capacity", label)

	legend := point{panelRight + 24, top + 44}
	draw := func(path []point, dashed bool, colour ink, name string) {
		c.line(path, 2, dashed, colour)
		c.line([]point{{legend.x, legend.y - 4}, {legend.x + 22, legend.y - 4}}, 2, dashed, colour)
		c.text(point{legend.x + 30, legend.y}, name, textStyle{size: 12, c: black})
		legend.y += 24
	}
	full := point{x.place(1), y.place(100)}
	draw([]point{{x.at, y.at}, full, {x.end, full.y}}, true, grey, "ideal")
	for i, curve := range r.Curves {
		path, colour := []point{full}, colours[i%len(colours)]
		for _, p := range curve.Points {
			at := point{x.place(p.Offered / curve.Capacity), y.place(100 * p.Goodput / curve.Capacity)}
			path = append(path, at)
			c.fill([]point{{at.x - 5, at.y}, {at.x, at.y - 5}, {at.x + 5, at.y}, {at.x, at.y + 5}},
				colour)
		}
		draw(path, false, colour, fmt.Sprintf("%s, capacity %s/s", curve.Name, number(curve.Capacity)))
	}
}
