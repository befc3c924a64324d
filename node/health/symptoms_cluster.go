package health

// clusterSymptoms are those of shards and members.
var clusterSymptoms []symptom
