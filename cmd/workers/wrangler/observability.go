package wrangler

// warnOfObservability says at a Worker's first deployment what is not kept, and where it goes
// instead. Wrangler's templates enable the setting, so a lasting warning would hide real ones.
func (p *Project) warnOfObservability(v *value) {
	if !p.o.Deploys || p.o.Deployed != nil && p.o.Deployed.Workers[p.Name] != nil {
		return
	}

	logs := optional(optional(v, "logs"), "enabled")
	if logs == nil {
		logs = optional(v, "enabled")
	}
	if !logs.empty() {
		p.warn(v, "observability: Ringfence keeps the log lines of failed events, for `tail "+
			"--since 1d`; other lines go to a running `tail`, and to each server's log "+
			"(stderr, or `journalctl -u ringfence`) if it has --log-level info")
	}
	if !optional(optional(v, "traces"), "enabled").empty() {
		p.warn(v, "observability: Ringfence keeps no traces; its servers can send them to an "+
			"OpenTelemetry collector")
	}
}

// optional is get for a value that need not be a table.
func optional(v *value, key string) *value {
	if v == nil {
		return nil
	}
	if _, ok := v.is.(table); !ok {
		return nil
	}
	return v.get(key)
}
