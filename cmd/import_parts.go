package cmd

import (
	"encoding/json"
	"fmt"
)

// importLine is a line of an export, with the fields that the command needs.
type importLine struct {
	Object    string           `json:"object"`
	Part      bool             `json:"part"`
	Next      any              `json:"next"`
	MorePages bool             `json:"more_pages"`
	Alarm     *json.RawMessage `json:"alarm"`
	number    int
	body      json.RawMessage
}

// importParts passes the lines of an export on, and checks that each object is complete.
//
// It moves the alarm of an object with several lines behind the last one. The alarms of a backup
// are often overdue. They would fire at once, and their handlers would see half an object.
type importParts struct {
	give  func(importLine)
	open  *importLine      // the last line, if its object continues
	alarm *json.RawMessage // of that object
}

func (p *importParts) add(l importLine) error {
	if p.open != nil && (!l.Part || l.Object != p.open.Object) {
		return p.end()
	}
	if l.Next != nil || l.MorePages {
		if l.Alarm != nil {
			// The last of two equal fields counts.
			p.alarm, l.body = l.Alarm, append(l.body[:len(l.body)-1], `,"alarm":null}`...)
		}
		p.open = &l
		p.give(l)
		return nil
	}
	p.give(l)
	alarm := p.alarm
	if p.open, p.alarm = nil, nil; alarm == nil {
		return nil
	}
	body, err := json.Marshal(map[string]any{"object": l.Object, "part": true, "alarm": alarm})
	if err == nil {
		p.give(importLine{Object: l.Object, Part: true, number: l.number, body: body})
	}
	return err
}

// end returns an error if the last object lacks a line.
func (p *importParts) end() error {
	if p.open == nil {
		return nil
	}
	return fmt.Errorf("object %s is not complete after line %d, so the export was interrupted: "+
		"delete the object, and import a whole export", shown(p.open.Object), p.open.number)
}
