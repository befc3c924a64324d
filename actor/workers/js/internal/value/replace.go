package value

// ReplaceTexts applies replace to each string of an encoded value, except to a last property
// with the name kept.
func ReplaceTexts(b []byte, kept string, replace func(string) string) ([]byte, error) {
	tree, err := decodeTree(b)
	if err != nil {
		return nil, err
	}
	return Encode(replaceTexts(tree, kept, replace))
}

func replaceTexts(tree any, kept string, replace func(string) string) any {
	if text, ok := tree.(string); ok {
		return replace(text)
	}
	_, fields, _ := split(tree)
	for i := range fields {
		if fields[i] == kept && i == len(fields)-2 {
			break
		}
		fields[i] = replaceTexts(fields[i], kept, replace)
	}
	return tree
}
