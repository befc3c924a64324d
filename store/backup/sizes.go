package backup

import "context"

// markCutFiles finds the log files from a number on that are listed with fewer bytes than were
// stored, and marks them as bad. If there are none, it reads two headers for each writer.
func (b *Backup) markCutFiles(ctx context.Context, from uint64) error {
	for _, r := range b.runs {
		var row []entry // files without a hole between them
		for n := max(r.first, from); n <= r.last; n++ {
			e, err := b.entry(ctx, Name{r.token, n})
			if err == nil {
				row = append(row, e)
			} else if !isFault(err) {
				return err
			}
			if err != nil || n == r.last {
				if err := b.markCutIn(ctx, row); err != nil {
					return err
				}
				row = nil
			}
		}
	}
	return nil
}

// markCutIn halves a row of one writer's files for as long as it lacks bytes.
func (b *Backup) markCutIn(ctx context.Context, row []entry) error {
	if len(row) == 0 {
		return nil
	}
	var last *header
	first, err := b.read(ctx, row[0].ref)
	if err == nil {
		last, err = b.read(ctx, row[len(row)-1].ref)
	}
	if err == nil {
		lacking := last.Log.Offset + last.size() - first.Log.Offset
		for _, e := range row {
			lacking -= e.size
		}
		if lacking <= 0 {
			return nil
		}
		err = &fileError{first.Path, errCut}
	}
	if !isFault(err) {
		return err
	}
	if len(row) == 1 {
		b.bad[row[0].name()] = err
		return nil
	}
	if err := b.markCutIn(ctx, row[:len(row)/2]); err != nil {
		return err
	}
	return b.markCutIn(ctx, row[len(row)/2:])
}
