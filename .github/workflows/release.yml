name: Release

on:
  push:
    tags: ["v*"]

permissions:
  contents: read

jobs:
  checks:
    uses: ./.github/workflows/ci.yml

  build:
    strategy:
      matrix:
        # Build on an older Ubuntu, so that the binaries need only glibc 2.35.
        include:
          - { runner: ubuntu-22.04, target: x86_64-unknown-linux-gnu, architecture: amd64 }
          - { runner: ubuntu-22.04-arm, target: aarch64-unknown-linux-gnu, architecture: arm64 }
    runs-on: ${{ matrix.runner }}
    timeout-minutes: 120
    env:
      SOJOURN_CONSOLE: require
      # Leaves out the flag in .cargo/config.toml, which only the simulations need and which slows tokio down.
      RUSTFLAGS: ""
      PACKAGE: sojourn-${{ github.ref_name }}-${{ matrix.target }}
    steps:
      - uses: actions/checkout@v4
      - uses: ./.github/actions/setup
        with:
          checks: "false"
      - run: cargo build --locked --profile dist -p sojourn-node --bin sojourn
      - name: Check that the tag matches the version
        run: |
          version=$(target/dist/sojourn --version | awk 'NR == 1 { print $2 }')
          if [ "v$version" != "$GITHUB_REF_NAME" ]; then
            echo "the tag is $GITHUB_REF_NAME, but the program's version is $version" >&2
            exit 1
          fi
      - run: target/dist/sojourn demo --once
      - name: Package
        run: |
          mkdir "$PACKAGE"
          cp target/dist/sojourn LICENSE README.md "$PACKAGE"
          tar -czf "$PACKAGE.tar.gz" "$PACKAGE"
      - name: Build the Debian package and check that it installs and starts
        run: |
          sudo apt-get install --yes "$(packaging/debian/build.sh target/dist/sojourn .)"
          sudo systemctl start sojourn
          sudo sojourn --server unix:/var/lib/sojourn/admin.sock cluster init
          curl --fail --silent --show-error --retry 30 --retry-delay 1 http://127.0.0.1:7411/ready
          sudo systemctl stop sojourn
      - name: Build the image and check that Compose starts it
        env:
          IMAGE: sojourn:${{ matrix.architecture }}
        run: |
          docker build --file packaging/image/Containerfile --build-context "binary=$PACKAGE" --tag "$IMAGE" --provenance=false \
            --label "org.opencontainers.image.source=$GITHUB_SERVER_URL/$GITHUB_REPOSITORY" \
            --label "org.opencontainers.image.version=${GITHUB_REF_NAME#v}" \
            --label "org.opencontainers.image.revision=$GITHUB_SHA" .
          packaging/image/pin-compose.sh "$IMAGE" "$RUNNER_TEMP/compose"
          for file in "$RUNNER_TEMP"/compose/*.yaml; do
            docker compose --file "$file" up --wait
            curl --fail --silent --show-error --retry 30 --retry-delay 1 http://127.0.0.1:7411/ready
            docker compose --file "$file" down --volumes
          done
          docker save --output image.tar "$IMAGE"
      - uses: actions/upload-artifact@v4
        with:
          name: image-${{ matrix.architecture }}
          path: image.tar
          if-no-files-found: error
      - uses: actions/upload-artifact@v4
        with:
          name: release-${{ matrix.target }}
          path: |
            ${{ env.PACKAGE }}.tar.gz
            sojourn_*.deb
          if-no-files-found: error

  sdks:
    runs-on: ubuntu-24.04
    steps:
      - uses: actions/checkout@v4
      - uses: actions/setup-node@v4
        with:
          node-version: 26
      - uses: actions/setup-python@v5
        with:
          python-version: "3.11"
      - run: python -m pip wheel ./client/python
      - run: npm install && npm pack --pack-destination ../..
        working-directory: client/typescript
      - name: Check that the tag matches the versions
        run: ls "sojourn_client-${GITHUB_REF_NAME#v}-py3-none-any.whl" "sojourn-client-${GITHUB_REF_NAME#v}.tgz"
      - uses: actions/upload-artifact@v4
        with:
          name: release-sdks
          path: |
            sojourn_client-*.whl
            sojourn-client-*.tgz

  image:
    needs: [checks, build, sdks]
    runs-on: ubuntu-24.04
    permissions:
      contents: read
      packages: write
    steps:
      - uses: actions/checkout@v4
      - uses: actions/download-artifact@v4
        with:
          pattern: image-*
      - name: Name the image
        run: |
          echo "IMAGE=ghcr.io/${GITHUB_REPOSITORY,,}" >> "$GITHUB_ENV"
          echo "VERSION=${GITHUB_REF_NAME#v}" >> "$GITHUB_ENV"
      - name: Package the compose files and the chart for this image
        run: |
          packaging/image/pin-compose.sh "$IMAGE:$VERSION" dist
          sed -i "s|registry.example.org/sojourn|$IMAGE|" packaging/helm/sojourn/values.yaml
          grep -F "$IMAGE" packaging/helm/sojourn/values.yaml
          helm package packaging/helm/sojourn --destination dist
          ls "dist/sojourn-$VERSION.tgz"
      # There is no `latest` tag, because a restart must never upgrade a node by accident.
      - name: Publish both architectures under one tag
        env:
          TOKEN: ${{ github.token }}
        run: |
          docker login "${IMAGE%%/*}" --username "$GITHUB_ACTOR" --password-stdin <<< "$TOKEN"
          for architecture in amd64 arm64; do
            docker load --input "image-$architecture/image.tar"
            docker tag "sojourn:$architecture" "$IMAGE:$VERSION-$architecture"
            docker push "$IMAGE:$VERSION-$architecture"
          done
          docker buildx imagetools create --tag "$IMAGE:$VERSION" "$IMAGE:$VERSION-amd64" "$IMAGE:$VERSION-arm64"
      - uses: actions/upload-artifact@v4
        with:
          name: release-deployment
          path: dist/
          if-no-files-found: error

  draft:
    needs: [checks, build, sdks, image]
    runs-on: ubuntu-24.04
    permissions:
      contents: write
    steps:
      - uses: actions/download-artifact@v4
        with:
          pattern: release-*
          merge-multiple: true
      - name: Create a draft release
        env:
          GH_TOKEN: ${{ github.token }}
          GH_REPO: ${{ github.repository }}
        run: |
          sha256sum -- *.tar.gz *.deb *.whl *.tgz *.yaml > SHA256SUMS
          notes="Read the [upgrade notes]($GITHUB_SERVER_URL/$GH_REPO/blob/$GITHUB_REF_NAME/docs/production/upgrading.md) before you upgrade."
          gh release create "$GITHUB_REF_NAME" --draft --verify-tag --title "$GITHUB_REF_NAME" --notes "$notes" ./*.tar.gz ./*.deb ./*.whl ./*.tgz ./*.yaml SHA256SUMS
