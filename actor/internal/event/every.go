package event

// EveryPrefix and a duration stand in the place of a cron line, for a schedule of actor.Every.
const EveryPrefix = "every "
