package main

import (
	"encoding/json"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/empty"
	"github.com/google/go-containerregistry/pkg/v1/layout"
	"github.com/google/go-containerregistry/pkg/v1/mutate"
	"github.com/google/go-containerregistry/pkg/v1/tarball"
	"github.com/google/go-containerregistry/pkg/v1/types"
)

// imageName is the name under which the image loads, and which the deployment files use.
const imageName = "ringfence:latest"

// writeImage writes the image of a binary as a tar file of an OCI layout.
func (r release) writeImage(binary artifact) error {
	image, err := r.buildImage(binary)
	if err != nil {
		return err
	}
	dir, err := os.MkdirTemp("", "ringfence-image-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	store, err := layout.Write(dir, empty.Index)
	if err != nil {
		return err
	}
	err = store.AppendImage(image,
		layout.WithPlatform(v1.Platform{OS: binary.Goos, Architecture: binary.Goarch}),
		layout.WithAnnotations(map[string]string{
			"org.opencontainers.image.ref.name": "latest",
			"io.containerd.image.name":          "docker.io/library/" + imageName,
		}))
	if err != nil {
		return err
	}
	manifest, err := encodeDockerManifest(image)
	if err != nil {
		return err
	}
	files := []tarFile{{name: "manifest.json", mode: 0o644, data: manifest}}
	err = fs.WalkDir(os.DirFS(dir), ".", func(name string, e fs.DirEntry, err error) error {
		if err == nil && !e.IsDir() {
			files = append(files, tarFile{name: name, mode: 0o644, from: filepath.Join(dir, name)})
		}
		return err
	})
	if err != nil {
		return err
	}
	archive, err := encodeTar(files, r.date)
	if err != nil {
		return err
	}
	name := fmt.Sprintf("ringfence_%s_image_%s.tar", r.version, binary.Goarch)
	return os.WriteFile(filepath.Join(dist, name), archive, 0o644)
}

func (r release) buildImage(binary artifact) (v1.Image, error) {
	created := v1.Time{Time: r.date}
	config := &v1.ConfigFile{OS: binary.Goos, Architecture: binary.Goarch, Created: created,
		RootFS: v1.RootFS{Type: "layers"}}
	// A test in .ci/deploy keeps this file in step with the Dockerfile.
	if err := readJSON("image.json", &config.Config); err != nil {
		return nil, err
	}
	config.Config.WorkingDir = "/home/nonroot"
	config.Config.Labels = map[string]string{
		"org.opencontainers.image.title":    "Ringfence",
		"org.opencontainers.image.version":  r.version,
		"org.opencontainers.image.source":   repository,
		"org.opencontainers.image.licenses": "Apache-2.0",
	}
	image, err := mutate.ConfigFile(empty.Image, config)
	if err != nil {
		return nil, err
	}
	layer, err := r.buildLayer(binary)
	if err != nil {
		return nil, err
	}
	image = mutate.MediaType(image, types.OCIManifestSchema1)
	image = mutate.ConfigMediaType(image, types.OCIConfigJSON)
	return mutate.Append(image, mutate.Addendum{Layer: layer,
		History: v1.History{Created: created, CreatedBy: ".ci/release/build"}})
}

// encodeDockerManifest returns the manifest.json that `docker save` adds to an OCI layout. Without
// it, `docker load` works only with the containerd image store.
func encodeDockerManifest(image v1.Image) ([]byte, error) {
	manifest, err := image.Manifest()
	if err != nil {
		return nil, err
	}
	const blobs = "blobs/sha256/"
	d := tarball.Descriptor{Config: blobs + manifest.Config.Digest.Hex,
		RepoTags: []string{imageName}}
	for _, layer := range manifest.Layers {
		d.Layers = append(d.Layers, blobs+layer.Digest.Hex)
	}
	return json.Marshal(tarball.Manifest{d})
}
