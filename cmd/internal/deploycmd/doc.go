// Package deploycmd has the commands that deploy Workers: deploy, rollback, deployments, secret
// and undeploy.
package deploycmd
