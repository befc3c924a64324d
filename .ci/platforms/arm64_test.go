//go:build slow && linux

package platforms

import (
	"net/http"
	"testing"

	"github.com/ringfence/ringfence/ring/util/slowtest"
)

func TestARM64NodeServesAWorkerAndAMD64OpensItsDirectory(t *testing.T) {
	slowtest.Step(t, "arm64")
	dir := t.TempDir()
	arm, amd := newPlatform(t, dir, "arm64", "qemu-aarch64"), newPlatform(t, dir, "native")
	arm.wantText(arm.run("version"), "linux/arm64")
	amd.wantText(amd.run("version"), "linux/amd64")

	node := arm.startNode()
	arm.run("init", "hello")
	arm.run("deploy", "hello")
	arm.wantResponse("POST", "/home", `{"page":"home","visits":1}`)
	arm.wantResponse("POST", "/home", `{"page":"home","visits":2}`)
	arm.wantText(arm.run("call", "Counter/go", "Increment", "41"), "41")
	node.kill()

	amd.startNode()
	amd.waitUntil("the Worker is loaded", func() bool {
		status, _ := sendRequest("GET", webAddr+"/home")
		return status == http.StatusOK
	})
	amd.wantResponse("POST", "/home", `{"page":"home","visits":3}`)
	amd.wantText(amd.run("call", "Counter/go", "Increment", "1"), "42")
	amd.run("verify")
}
