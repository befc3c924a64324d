package wrangler

import "github.com/ringfence/ringfence/actor/workers/binding"

func (p *Project) readSendEmail(v *value, names bindingNames) {
	for _, b := range v.list() {
		p.only(b, "name", "destination_address", "allowed_destination_addresses",
			"allowed_sender_addresses", "remote")
		p.bindLocal(binding.SendEmail, names.add(b, b.need("name")), binding.EmailRules{
			Destination:  b.get("destination_address").text(),
			Destinations: readAllowed(b.get("allowed_destination_addresses")),
			Senders:      readAllowed(b.get("allowed_sender_addresses")),
		})
	}
}

// readAllowed returns nil only if there is no list: an empty one allows nothing.
func readAllowed(v *value) []string {
	if v == nil || v.is == nil {
		return nil
	}
	return append([]string{}, v.texts()...)
}
