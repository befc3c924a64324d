package nodetest_test

import (
	"testing"
	"time"

	"github.com/ringfence/ringfence/node/deploy"
	"github.com/ringfence/ringfence/node/nodetest"
	"github.com/ringfence/ringfence/ring/util/slowtest"
)

func TestStoredAssetsWaitForTheirDeployment(t *testing.T) {
	slowtest.Only(t)
	virtual(t, func(t *testing.T) {
		c := new(nodetest.Workers).Start(t, 1)
		files, err := deploy.StoreFiles(t.Context(), c.Client(), [][]byte{[]byte("a"), {}, {1}})
		if err != nil {
			t.Fatal(err)
		}
		time.Sleep(15 * time.Minute) // the hold of a deployment would have ended
		u := roomProject(1, "")
		u.Assets = &deploy.Assets{Stored: map[string]deploy.StoredFile{"/a": files[0], "/b": files[1]}}
		named := mustDeploy(t, c, u, 100)
		u.Assets = &deploy.Assets{Files: map[string][]byte{"/a": []byte("a"), "/b": {}}}
		if r := mustDeploy(t, c, u, 100); r.Version != named.Version || r.Sent != 0 {
			t.Errorf("the same assets give another version: %+v", r)
		}

		u.Assets.Stored = map[string]deploy.StoredFile{"/c": {Hash: files[2].Hash[1:] + "0"}}
		_, err = deploy.Deploy(t.Context(), c.Client(), u, deploy.Options{})
		wantRefusal(t, err, "no longer has the asset /c")
		u.Assets.Stored["/c"] = deploy.StoredFile{Hash: files[2].Hash, Size: deploy.MaxAsset + 1}
		wantRefusal(t, u.Check(), "the asset /c has")
	})
}
