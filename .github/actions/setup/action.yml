name: Set up the toolchains
description: Installs Rust and Node, and optionally what .ci/run and .ci/long need in order to install the remaining tools.

inputs:
  checks:
    description: Whether to prepare for .ci/run and .ci/long
    default: "true"

runs:
  using: composite
  steps:
    # Keep this in step with rust-version in Cargo.toml.
    - run: |
        rustup toolchain install 1.100.1 --profile minimal --component clippy,rustfmt
        rustup default 1.100.1
      shell: bash
    - uses: actions/setup-node@v4
      with:
        node-version: 26
    - if: inputs.checks == 'true'
      uses: actions/setup-python@v5
      with:
        python-version: "3.11"
    - if: inputs.checks == 'true'
      uses: mamba-org/setup-micromamba@v2
      with:
        init-shell: none
    # Ubuntu has no chromium-headless-shell package, but the runner image includes Chrome.
    - if: inputs.checks == 'true'
      run: echo "CHROMIUM=/usr/bin/google-chrome" >> "$GITHUB_ENV"
      shell: bash
