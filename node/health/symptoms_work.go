package health

// workSymptoms are those of Workers, of due work and of the backup.
var workSymptoms []symptom
