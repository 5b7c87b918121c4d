# `uses: OWNER/muster@v0` in a workflow: see "Validate in CI" in docs/services-and-checks.md.
name: Validate muster configuration
description: Validates muster configuration files and annotates errors in pull requests.
branding: { icon: check-circle, color: green }
inputs:
  paths:
    description: Files and directories to validate, one per line.
    required: true
  version:
    description: The muster release to use, such as 1.2.3. Defaults to the version of the action.
  format:
    description: 'Also write a report in this format: sarif, junit or json.'
outputs:
  report:
    description: Path of the report file.
    value: ${{ steps.validate.outputs.report }}
runs:
  using: composite
  steps:
    - id: validate
      shell: bash
      env:
        PATHS: ${{ inputs.paths }}
        FORMAT: ${{ inputs.format }}
        MUSTER_VERSION: ${{ inputs.version }}
        # action_repository is empty for `uses: ./`.
        MUSTER_REPOSITORY: ${{ github.server_url }}/${{ github.action_repository || github.repository }}
      run: |
        muster() { "$GITHUB_ACTION_PATH/packaging/ci/muster.sh" "$@"; }
        muster version
        mapfile -t paths < <(grep . <<< "$PATHS")
        status=0
        if [ -n "$FORMAT" ]; then
          report=$RUNNER_TEMP/muster.$FORMAT
          muster validate -format="$FORMAT" "${paths[@]}" > "$report" || status=$?
          echo "report=$report" >> "$GITHUB_OUTPUT"
        fi
        muster validate -format=github "${paths[@]}" || status=$?
        exit "$status"
