# Builds the release files for a version tag, such as v1.2.3. Publishes them only if the repository has the secret
# NUGET_API_KEY; otherwise they are only an artifact of the run.
#
# This workflow passes actionlint, but has never been run.
name: Release

on:
  push:
    tags: ["v[0-9]+.[0-9]+.[0-9]+"]

permissions:
  contents: read

defaults:
  run:
    shell: bash

jobs:
  test:
    uses: ./.github/workflows/ci.yml

  build:
    runs-on: ubuntu-24.04
    timeout-minutes: 120
    outputs:
      # A job's condition can't read secrets.
      publishes: ${{ secrets.NUGET_API_KEY != '' }}
    steps:
      - uses: actions/checkout@v7
        with:
          # The release check looks up the commits of its results.
          fetch-depth: 0
      - uses: actions/setup-dotnet@v6
        with:
          global-json-file: global.json
      - name: Check the tag
        run: |
          version=$(dotnet msbuild src/cli/Graft.Cli -getProperty:Version)
          if [[ $GITHUB_REF_NAME != "v$version" ]]; then
            echo "::error::The tag is $GITHUB_REF_NAME, but the version in Directory.Build.props is $version."
            exit 1
          fi
      - run: eng/release-check.sh --verify
      # The image is built from the system's packages.
      - run: sudo apt-get update
      - run: ./package release
      - uses: actions/upload-artifact@v7
        with:
          name: release
          path: artifacts/release
          if-no-files-found: error

  publish:
    needs: [test, build]
    if: needs.build.outputs.publishes == 'true'
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    permissions:
      contents: write
    steps:
      - uses: actions/download-artifact@v8
        with:
          name: release
      - run: sha256sum --check SHA256SUMS
      - uses: actions/setup-dotnet@v6
        with:
          dotnet-version: 11.0.x
      # Also pushes the symbols. Skipping duplicates lets a maintainer rerun the job after a partial upload.
      - run: dotnet nuget push '*.nupkg' --source https://api.nuget.org/v3/index.json --api-key "$KEY" --skip-duplicate
        env:
          KEY: ${{ secrets.NUGET_API_KEY }}
      - run: gh release create "$GITHUB_REF_NAME" ./* --verify-tag --notes-file RELEASE-NOTES.md
        env:
          GH_TOKEN: ${{ github.token }}
          GH_REPO: ${{ github.repository }}
