package value

// ReplaceHeads applies replace to the head of each body and stub in an encoded value. It encodes
// the value anew, so a reader finds no head that replace has not seen.
func ReplaceHeads(b []byte, replace func(class, head string) (string, error)) ([]byte, error) {
	tree, err := decodeTree(b)
	if err != nil {
		return nil, err
	}
	if err := replaceHeads(tree, replace); err != nil {
		return nil, err
	}
	return Encode(tree)
}

func replaceHeads(tree any, replace func(class, head string) (string, error)) (err error) {
	kind, fields, _ := split(tree)
	if kind == kindBody { // decodeTree has checked its shape
		if fields[1], err = replace(fields[0].(string), fields[1].(string)); err != nil {
			return err
		}
	}
	for _, f := range fields {
		if err := replaceHeads(f, replace); err != nil {
			return err
		}
	}
	return nil
}
