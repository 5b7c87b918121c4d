# `uses: OWNER/muster@v0` in a workflow: see docs/validate.md.
name: Validate muster configuration
description: Validates muster configuration files and annotates errors in pull requests.
branding: { icon: check-circle, color: green }
inputs:
  paths:
    description: Files and directories to validate, one per line. A line may be a pattern, such as hosts/*/.
    required: true
  each:
    description: If true, validates each path on its own, as the configuration of a different agent.
  shared:
    description: Files and directories to load before each path, one per line. Implies each.
  strict:
    description: If true, warnings fail the step too.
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
        EACH: ${{ inputs.each }}
        SHARED: ${{ inputs.shared }}
        STRICT: ${{ inputs.strict }}
        FORMAT: ${{ inputs.format }}
        MUSTER_VERSION: ${{ inputs.version }}
        # action_repository is empty for `uses: ./`.
        MUSTER_REPOSITORY: ${{ github.server_url }}/${{ github.action_repository || github.repository }}
      run: |
        muster() { "$GITHUB_ACTION_PATH/packaging/ci/muster.sh" "$@"; }
        muster version
        # Prints the matches of each line, or the line itself if it is a path or matches nothing.
        expand() {
          while IFS= read -r line; do
            if [ -e "$line" ]; then echo "$line"
            elif [ -n "$line" ]; then compgen -G "$line" | LC_ALL=C sort || echo "$line"; fi
          done <<< "$1"
        }
        args=()
        if [ -n "$EACH" ]; then args+=("-each=$EACH"); fi
        if [ -n "$STRICT" ]; then args+=("-strict=$STRICT"); fi
        while IFS= read -r line; do args+=("-shared=$line"); done < <(expand "$SHARED")
        while IFS= read -r line; do args+=("$line"); done < <(expand "$PATHS")
        status=0
        if [ -n "$FORMAT" ]; then
          report=$RUNNER_TEMP/muster.$FORMAT
          muster validate -format="$FORMAT" "${args[@]}" > "$report" || status=$?
          echo "report=$report" >> "$GITHUB_OUTPUT"
        fi
        muster validate -format=github "${args[@]}" || status=$?
        exit "$status"
