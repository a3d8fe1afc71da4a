name: Prepare the container
description: Installs the programs that the scripts expect to find.
inputs:
  test-tools:
    description: Whether to install Node.js and micromamba.
    default: "true"
runs:
  using: composite
  steps:
    # The runner's user owns the checkout, and the container runs as root.
    - name: Let git read the checkout
      run: git config --system --add safe.directory "$GITHUB_WORKSPACE"
      shell: bash
    - name: Install the Rust version of rust-toolchain.toml
      run: rustup toolchain install --no-self-update
      shell: bash
    # The Node.js of Debian 12 is too old for the tests.
    - if: inputs.test-tools == 'true'
      uses: actions/setup-node@v6
      with:
        node-version: 20
    - if: inputs.test-tools == 'true'
      uses: mamba-org/setup-micromamba@v3
      with:
        init-shell: none
        post-cleanup: none
