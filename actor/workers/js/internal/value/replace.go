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
	switch tree := tree.(type) {
	case string:
		return replace(tree)
	case []any:
		for i := range tree {
			if tree[i] == kept && i == len(tree)-2 {
				break
			}
			tree[i] = replaceTexts(tree[i], kept, replace)
		}
	}
	return tree
}
