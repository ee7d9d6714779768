# Publishes a release when its tag is pushed. docs/development/releasing.md lists what the repository's owner must set once.
# Jobs that install npm dependencies on the runner may only read. After a change, check this file with `actionlint`.
name: publish
on:
  push:
    tags: ['v*']

permissions: {}

concurrency:
  group: publish-${{ github.ref }}

jobs:
  build:
    runs-on: ubuntu-24.04
    timeout-minutes: 15
    permissions:
      contents: read
    outputs:
      version: ${{ steps.prepare.outputs.version }}
      image: ${{ steps.prepare.outputs.image }}
      chart-repository: ${{ steps.prepare.outputs.chart-repository }}
      npm-package: ${{ steps.prepare.outputs.npm-package }}
    steps:
      - uses: actions/checkout@v6
        with:
          persist-credentials: false
      - uses: actions/setup-node@v6
        with:
          node-version: 26
      - run: npm ci --ignore-scripts
      - name: Check the tag and the variables, and package the chart
        id: prepare
        run: node scripts/release/prepare-publication.mjs "$RUNNER_TEMP/publication" >>"$GITHUB_OUTPUT"
        env:
          IMAGE_REGISTRY: ${{ vars.IMAGE_REGISTRY }}
          NPM_REGISTRY: ${{ vars.NPM_REGISTRY }}
          REGISTRY_USERNAME: ${{ vars.REGISTRY_USERNAME }}
      - run: sudo apt-get update && sudo apt-get install -y --no-install-recommends rpm
      - run: npm run release
      - uses: actions/upload-artifact@v7
        with:
          name: release
          path: release/
          if-no-files-found: error
      - uses: actions/upload-artifact@v7
        with:
          name: publication
          path: ${{ runner.temp }}/publication/
          if-no-files-found: error

  tests:
    needs: build
    permissions:
      contents: read
    uses: ./.github/workflows/tests.yml

  image:
    needs: [build, tests]
    runs-on: ubuntu-24.04
    timeout-minutes: 20
    permissions:
      contents: read
      packages: write
      id-token: write
      attestations: write
    steps:
      - uses: actions/checkout@v6
        with:
          persist-credentials: false
      - uses: docker/setup-qemu-action@v4
        with:
          platforms: arm64
          cache-image: false
      - uses: docker/setup-buildx-action@v4
      - uses: docker/login-action@v4
        with:
          registry: ${{ vars.IMAGE_REGISTRY }}
          username: ${{ vars.REGISTRY_USERNAME || github.actor }}
          # The job's token is sent only to GitHub's own registry.
          password: ${{ secrets.REGISTRY_PASSWORD || (vars.IMAGE_REGISTRY == 'ghcr.io' && github.token) || '' }}
      - uses: docker/build-push-action@v7
        id: push
        with:
          context: .
          file: deploy/Dockerfile
          platforms: linux/amd64,linux/arm64
          push: true
          tags: ${{ needs.build.outputs.image }}:${{ needs.build.outputs.version }}
          labels: |
            org.opencontainers.image.source=${{ github.server_url }}/${{ github.repository }}
            org.opencontainers.image.revision=${{ github.sha }}
            org.opencontainers.image.version=${{ needs.build.outputs.version }}
      - uses: actions/attest@v4
        with:
          subject-name: ${{ needs.build.outputs.image }}
          subject-digest: ${{ steps.push.outputs.digest }}
          push-to-registry: true
          create-storage-record: false

  chart:
    needs: [build, image]
    runs-on: ubuntu-24.04
    timeout-minutes: 10
    permissions:
      contents: read
      packages: write
      id-token: write
      attestations: write
    steps:
      - uses: actions/checkout@v6
        with:
          persist-credentials: false
      - uses: actions/download-artifact@v8
        with:
          name: publication
          path: publication
      # Helm and the attestation both read Docker's credentials.
      - uses: docker/login-action@v4
        with:
          registry: ${{ vars.IMAGE_REGISTRY }}
          username: ${{ vars.REGISTRY_USERNAME || github.actor }}
          password: ${{ secrets.REGISTRY_PASSWORD || (vars.IMAGE_REGISTRY == 'ghcr.io' && github.token) || '' }}
      - name: Push the chart
        id: push
        run: >-
          node scripts/release/push-chart.mjs publication/*.tgz "oci://$CHART_REPOSITORY"
          --registry-config "$HOME/.docker/config.json" >>"$GITHUB_OUTPUT"
        env:
          CHART_REPOSITORY: ${{ needs.build.outputs.chart-repository }}
      - uses: actions/attest@v4
        with:
          subject-name: ${{ needs.build.outputs.chart-repository }}/flannel-bigip
          subject-digest: ${{ steps.push.outputs.digest }}
          push-to-registry: true
          create-storage-record: false

  # npm never accepts a version twice, so this job waits for the jobs that can be repeated.
  # It authenticates as the package's trusted publisher. The first version is published manually, and is then skipped here.
  npm:
    needs: [build, chart]
    runs-on: ubuntu-24.04
    timeout-minutes: 10
    permissions:
      id-token: write
    steps:
      - uses: actions/setup-node@v6
        with:
          node-version: 26
          registry-url: ${{ vars.NPM_REGISTRY }}
      - uses: actions/download-artifact@v8
        with:
          name: release
          path: release
      - name: Publish the package, unless npm has this version
        id: publish
        run: |
          if [ -n "$(npm view "$NPM_PACKAGE" version 2>/dev/null)" ]; then
            echo "::notice::Skipped $NPM_PACKAGE, because this version is already published."
          else
            npm publish ./release/*.tgz --provenance --access public
          fi
        env:
          NPM_PACKAGE: ${{ needs.build.outputs.npm-package }}

  github-release:
    needs: npm
    runs-on: ubuntu-24.04
    timeout-minutes: 10
    permissions:
      contents: write
      id-token: write
      attestations: write
    steps:
      - uses: actions/download-artifact@v8
        with:
          name: release
          path: release
      - uses: actions/download-artifact@v8
        with:
          name: publication
          path: publication
      - uses: actions/attest@v4
        with:
          subject-path: release/*
      - run: gh release create "$GITHUB_REF_NAME" release/* --verify-tag --title "$GITHUB_REF_NAME" --notes-file publication/notes.md
        env:
          GH_REPO: ${{ github.repository }}
          GH_TOKEN: ${{ github.token }}
