# Builds, tests and publishes the release of a tag. CONTRIBUTING.md has the setup that it needs.
name: Release
on:
  push:
    tags: ["v[0-9]+.[0-9]+.[0-9]+"]

permissions:
  contents: read

concurrency: release

# The job that runs our dependencies' code has no right to publish. Each destination has its own
# job, so a failed one can be run again alone.
jobs:
  build:
    runs-on: ubuntu-latest
    timeout-minutes: 90
    steps:
      - uses: actions/checkout@v6
        with:
          persist-credentials: false
      - name: Check that the tag is node.Version
        run: grep -xF "const Version = \"${GITHUB_REF_NAME#v}\"" node/config.go
      - uses: actions/setup-go@v6
        with:
          go-version: "1.26" # with its security fixes; go.mod would select 1.26.0
          check-latest: true
          cache: false
      - uses: mamba-org/setup-micromamba@v2 # the build installs GoReleaser with it
      # The test of the image needs root.
      - run: |
          sudo git config --system --add safe.directory "$PWD"
          sudo env "PATH=$PATH" RELEASE_PLATFORMS=all .ci/run release
      - uses: actions/upload-artifact@v4
        with:
          name: dist
          if-no-files-found: error
          path: |
            dist/*.tar.gz
            dist/*.tar
            dist/*.tgz
            dist/*.zip
            dist/checksums.txt

  image:
    needs: build
    runs-on: ubuntu-latest
    timeout-minutes: 15
    environment: release
    permissions:
      packages: write
    steps:
      - uses: actions/download-artifact@v4
        with:
          name: dist
      - run: |
          version=${GITHUB_REF_NAME#v} image=ghcr.io/${GITHUB_REPOSITORY,,}
          docker login ghcr.io --username "$GITHUB_ACTOR" --password-stdin <<<"$TOKEN"
          for arch in amd64 arm64; do
            skopeo copy "oci-archive:ringfence_${version}_image_$arch.tar" \
              "docker://$image:$version-$arch"
          done
          docker buildx imagetools create --tag "$image:$version" --tag "$image:latest" \
            "$image:$version-amd64" "$image:$version-arm64"
        env:
          TOKEN: ${{ github.token }}

  # The file has no RUN, so the other architecture needs no emulator.
  image-v8:
    needs: image
    runs-on: ubuntu-latest
    timeout-minutes: 15
    environment: release
    permissions:
      contents: read
      packages: write
    steps:
      - uses: actions/checkout@v6
        with:
          persist-credentials: false
      - run: |
          version=${GITHUB_REF_NAME#v} image=ghcr.io/${GITHUB_REPOSITORY,,}
          docker login ghcr.io --username "$GITHUB_ACTOR" --password-stdin <<<"$TOKEN"
          docker buildx create --use
          docker buildx build --platform linux/amd64,linux/arm64 --push \
            --build-arg "IMAGE=$image:$version" --tag "$image:$version-v8" --tag "$image:v8" \
            - <cmd/ringfence/deploy/v8.Dockerfile
        env:
          TOKEN: ${{ github.token }}

  npm:
    needs: build
    runs-on: ubuntu-latest
    timeout-minutes: 15
    environment: release
    permissions:
      id-token: write # for --provenance
    steps:
      - uses: actions/download-artifact@v4
        with:
          name: dist
      - uses: actions/setup-node@v6
        with:
          node-version: 24
          registry-url: https://registry.npmjs.org
      # The command goes last, when its binaries exist. A second attempt skips what is published.
      - run: |
          version=${GITHUB_REF_NAME#v}
          for file in ringfence-*-"$version".tgz "ringfence-$version.tgz"; do
            name=$(tar -xOf "$file" package/package.json | jq -r .name)
            if [ "$(npm view "$name@$version" version 2>/dev/null)" != "$version" ]; then
              npm publish "./$file" --access public --provenance
            fi
          done
        env:
          NODE_AUTH_TOKEN: ${{ secrets.NPM_TOKEN }}

  github:
    needs: [image, npm]
    runs-on: ubuntu-latest
    timeout-minutes: 15
    permissions:
      contents: write
    steps:
      - uses: actions/download-artifact@v4
        with:
          name: dist
      - run: |
          changelog=$GITHUB_SERVER_URL/$GITHUB_REPOSITORY/blob/$GITHUB_REF_NAME/CHANGELOG.md
          gh release create "$GITHUB_REF_NAME" ./* --repo "$GITHUB_REPOSITORY" --verify-tag \
            --notes "See the [changelog]($changelog) for highlights and upgrade steps."
        env:
          GH_TOKEN: ${{ github.token }}
