// Package nodecmd has the commands that run nodes and gateways, with their flags and the web port:
// node, gateway, up and cert.
package nodecmd
