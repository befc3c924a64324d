# Builds, tests and publishes the manual. In the repository's settings, the source of GitHub Pages
# must be GitHub Actions. It starts only by hand, so that the site can show a release's tag.
name: Site
on:
  workflow_dispatch:

permissions:
  contents: read

concurrency: site

# The job that runs our dependencies' code has no right to publish.
jobs:
  build:
    runs-on: ubuntu-latest
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@v6
        with:
          fetch-depth: 2 # .ci/run compares with the commit before
          persist-credentials: false
      - uses: ./.github/actions/tools
        with:
          cache: site
      - run: .github/as-root .ci/run site
      - uses: actions/upload-pages-artifact@v4
        with:
          path: .cache/site/html

  publish:
    needs: build
    runs-on: ubuntu-latest
    timeout-minutes: 15
    environment:
      name: github-pages
      url: ${{ steps.pages.outputs.page_url }}
    permissions:
      pages: write
      id-token: write
    steps:
      - id: pages
        uses: actions/deploy-pages@v4
