package ring

import "log/slog"

// These methods make IDs look the same in logs as on the command line. A JSON handler would
// otherwise write them as numbers.

// LogValue implements slog.LogValuer.
func (n NodeID) LogValue() slog.Value { return slog.StringValue(n.String()) }

// LogValue implements slog.LogValuer.
func (g GroupID) LogValue() slog.Value { return slog.StringValue(g.String()) }

// LogValue implements slog.LogValuer.
func (c ClusterID) LogValue() slog.Value { return slog.StringValue(c.String()) }
