name: flannel-bigip validate
description: Validates flannel-bigip site files and flannel network configs offline.
author: The flannel-bigip authors
branding:
  icon: check-circle
  color: blue

inputs:
  files:
    description: >-
      Site files, network configs, Kubernetes manifests, glob patterns or directories, one per line,
      without quotes. Default: the site file in the working directory.
    default: ''
  recursive:
    description: Validate all files in the given directories. Files unrelated to flannel are skipped.
    default: 'false'
  bigip-subnet:
    description: BIG-IP subnets that network configs must not allocate to nodes, one per line.
    default: ''
  flannel:
    description: Validate against this flannel release only, such as 0.12 or 0.22.
    default: ''
  ignore:
    description: Ids of rules to ignore in network configs, one per line.
    default: ''
  strict:
    description: Treat warnings as errors, except the few that docs/reference/exit-statuses.md lists.
    default: 'false'
  sarif-file:
    description: Path for the SARIF report, relative to the working directory. Leave empty for no report.
    default: ''
  upload-sarif:
    description: Upload the SARIF report to code scanning. Requires write permission for `security-events`.
    default: 'false'
  working-directory:
    description: Directory against which file names and patterns are resolved.
    default: .
  package:
    description: A tarball path, or the name of a package that you have published, to run instead of the action's own version of flannel-bigip.
    default: ''

outputs:
  valid:
    description: Whether all files are valid (true or false).
    value: ${{ steps.validate.outputs.valid }}
  sarif-file:
    description: Path of the SARIF report, or empty if none was written.
    value: ${{ steps.validate.outputs.sarif-file }}

runs:
  using: composite
  steps:
    - name: Install
      shell: bash
      env:
        PACKAGE: ${{ inputs.package }}
      run: |
        if ! command -v npm >/dev/null; then
          echo "::error::flannel-bigip requires Node.js 26 or later. Run actions/setup-node first."
          exit 1
        fi
        quiet=(--no-audit --no-fund --loglevel=error)
        if [ -z "$PACKAGE" ]; then
          cp -R "$GITHUB_ACTION_PATH" "$RUNNER_TEMP/flannel-bigip-source"
          cd "$RUNNER_TEMP/flannel-bigip-source"
          npm ci --ignore-scripts "${quiet[@]}"
          npm run build --silent
          PACKAGE="$PWD/$(npm pack --ignore-scripts --silent)"
        fi
        npm install --global --prefix "$RUNNER_TEMP/flannel-bigip" --ignore-scripts "${quiet[@]}" "$PACKAGE"

    - name: Validate
      id: validate
      shell: bash
      working-directory: ${{ inputs.working-directory }}
      env:
        FILES: ${{ inputs.files }}
        RECURSIVE: ${{ inputs.recursive }}
        BIGIP_SUBNET: ${{ inputs.bigip-subnet }}
        FLANNEL: ${{ inputs.flannel }}
        IGNORE: ${{ inputs.ignore }}
        STRICT: ${{ inputs.strict }}
        SARIF_FILE: ${{ inputs.sarif-file }}
        UPLOAD_SARIF: ${{ inputs.upload-sarif }}
      run: |
        program="$RUNNER_TEMP/flannel-bigip/bin/flannel-bigip"
        args=()
        # Reads one value per line, so that names may contain spaces and the shell does not expand them.
        each_line() {
          while IFS= read -r line || [ -n "$line" ]; do
            line="${line%$'\r'}"
            if [ -n "$line" ]; then args+=("$@" "$line"); fi
          done
        }
        each_line --bigip-subnet <<<"$BIGIP_SUBNET"
        each_line --ignore <<<"$IGNORE"
        if [ -n "$FLANNEL" ]; then args+=(--flannel "$FLANNEL"); fi
        if [ "$RECURSIVE" = true ]; then args+=(--recursive); fi
        if [ "$STRICT" = true ]; then args+=(--strict); fi
        args+=(--)
        each_line <<<"$FILES"

        code=0
        "$program" validate -o github "${args[@]}" || code=$?
        if [ "$UPLOAD_SARIF" = true ] && [ -z "$SARIF_FILE" ]; then
          SARIF_FILE="$RUNNER_TEMP/flannel-bigip.sarif"
        fi
        if [ -n "$SARIF_FILE" ] && { [ "$code" -eq 0 ] || [ "$code" -eq 3 ]; }; then
          "$program" validate -o sarif "${args[@]}" >"$SARIF_FILE" || [ $? -eq 3 ]
          echo "sarif-file=$(realpath "$SARIF_FILE")" >>"$GITHUB_OUTPUT"
        fi
        if [ "$code" -eq 0 ]; then valid=true; else valid=false; fi
        echo "valid=$valid" >>"$GITHUB_OUTPUT"
        exit "$code"

    - name: Upload to code scanning
      if: ${{ always() && inputs.upload-sarif == 'true' && steps.validate.outputs.sarif-file != '' }}
      uses: github/codeql-action/upload-sarif@v4
      with:
        sarif_file: ${{ steps.validate.outputs.sarif-file }}
        category: flannel-bigip
