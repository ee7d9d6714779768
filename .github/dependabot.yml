version: 2
updates:
  - package-ecosystem: npm
    directory: /
    schedule:
      interval: weekly
    groups:
      compatible:
        update-types: [minor, patch]
        # A new Bun also needs a new legal/bun.txt, so it gets a separate pull request.
        exclude-patterns: [bun]
    ignore:
      # The types describe the oldest supported Node.js.
      - dependency-name: '@types/node'
        update-types: ['version-update:semver-major']
      # etcd3 accepts only the policies of the major version that it uses.
      - dependency-name: cockatiel
        update-types: ['version-update:semver-major']
      # @grpc/proto-loader reads what the build writes with protobufjs, so both need the same major version.
      - dependency-name: protobufjs
        update-types: ['version-update:semver-major']

  - package-ecosystem: github-actions
    directory: /
    schedule:
      interval: weekly
    groups:
      actions:
        patterns: ['*']

  - package-ecosystem: docker
    directory: /deploy
    schedule:
      interval: weekly
