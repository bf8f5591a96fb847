name: release

on:
  push:
    tags: ["v*"]

permissions:
  contents: read

jobs:
  check:
    runs-on: ubuntu-24.04
    timeout-minutes: 240
    container:
      image: debian:12
      # The tests boot systemd and kubelets, and keep their clusters' files in memory.
      options: --privileged --init --shm-size=8g --volume /tmp
    steps:
      - run: apt-get update && apt-get install -y --no-install-recommends bzip2 ca-certificates git
      - uses: actions/checkout@v4
        with:
          fetch-depth: 0 # the upgrade tests build the last release
          persist-credentials: false
      - run: git config --global --add safe.directory "$PWD"
      - uses: mamba-org/setup-micromamba@v2
        with:
          micromamba-binary-path: /usr/local/bin/micromamba
          init-shell: none
      # Some of the Kafka clients under test need Go or Node.js.
      - uses: actions/setup-go@v5
        with:
          go-version: stable
          cache: false
      - uses: actions/setup-node@v4
        with:
          node-version: 26
      - run: ./check --release
      - if: failure()
        uses: actions/upload-artifact@v4
        with:
          name: logs
          path: build/check

  build:
    runs-on: ubuntu-24.04
    timeout-minutes: 240
    container:
      image: debian:12
      # buildah mounts overlays, and cannot put them on the container's own overlay.
      options: --privileged --init --volume /tmp
    steps:
      - run: apt-get update && apt-get install -y --no-install-recommends bzip2 ca-certificates git
      - uses: actions/checkout@v4
        with:
          persist-credentials: false
      - run: git config --global --add safe.directory "$PWD"
      - name: The tag names the version in meson.build
        run: |
          grep -qxF "    version: '${GITHUB_REF_NAME#v}'," meson.build
      - uses: mamba-org/setup-micromamba@v2
        with:
          micromamba-binary-path: /usr/local/bin/micromamba
          init-shell: none
      - run: tests/support/setup packages release
      - run: mkdir -p build && units/release/notes "${GITHUB_REF_NAME#v}" >build/notes.md
      - run: mkdocs build -f tests/docs/site/mkdocs.yml
      - run: units/release/build build/release
      - uses: actions/upload-artifact@v4
        with:
          name: release
          path: build/release
      - uses: actions/upload-artifact@v4
        with:
          name: notes
          path: build/notes.md
      - uses: actions/upload-pages-artifact@v3
        with:
          path: build/site

  # Only the remaining jobs have credentials, and they run nothing that the build has downloaded.
  publish:
    needs: [check, build]
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    permissions:
      contents: write
    steps:
      - uses: actions/download-artifact@v4
        with:
          name: release
      - uses: actions/download-artifact@v4
        with:
          name: notes
          path: ${{ runner.temp }}
      - run: sha256sum --check SHA256SUMS
      - name: Push the images, if the repository names a registry
        if: vars.REGISTRY != ''
        env:
          REGISTRY: ${{ vars.REGISTRY }}
          REGISTRY_USER: ${{ vars.REGISTRY_USER }}
          REGISTRY_PASSWORD: ${{ secrets.REGISTRY_PASSWORD }}
        run: |
          version=${GITHUB_REF_NAME#v}
          skopeo login --username "$REGISTRY_USER" --password-stdin "${REGISTRY%%/*}" <<<"$REGISTRY_PASSWORD"
          for image in stepdown stepdown-zookeeper; do
            skopeo copy --all "oci-archive:$image-image-$version.tar" "docker://$REGISTRY/$image:$version"
          done
          buildah manifest create dev
          for archive in stepdown-dev-image-*.tar; do buildah manifest add dev "docker-archive:$archive"; done
          buildah manifest push --all --format v2s2 dev "docker://$REGISTRY/stepdown-dev:$version"
      - env:
          GH_TOKEN: ${{ github.token }}
        run: gh release create "$GITHUB_REF_NAME" --repo "$GITHUB_REPOSITORY" --verify-tag --notes-file "$RUNNER_TEMP/notes.md" ./*

  site:
    needs: publish
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    permissions:
      pages: write
      id-token: write
    environment:
      name: github-pages
      url: ${{ steps.deployment.outputs.page_url }}
    steps:
      - id: deployment
        uses: actions/deploy-pages@v4
