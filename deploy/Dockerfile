# docker build -f deploy/Dockerfile -t flannel-bigip .
# The bundle is the same for every architecture, so it is built without emulation. Docker's legacy builder does not set BUILDPLATFORM.
FROM --platform=${BUILDPLATFORM:-linux} node:26-bookworm-slim AS build
WORKDIR /src
# .dockerignore limits the context to the inputs of the build.
COPY . .
RUN npm ci && rm -rf /app && mkdir /app && npm pack && tar xzf flannel-bigip-*.tgz -C /app --strip-components=1
# The image runs as any user, whatever the file modes of the checkout are.
RUN chmod -R a+rX /app && chmod a+x /app/bin/flannel-bigip.js

FROM node:26-bookworm-slim
COPY --from=build /app /app
# `kubectl exec` does not use the entrypoint, so the command must also be on PATH.
RUN ln -s /app/bin/flannel-bigip.js /usr/local/bin/flannel-bigip
# With these settings, glibc returns freed memory to the system sooner, which keeps `watch` under its memory limit.
ENV MALLOC_ARENA_MAX=1 MALLOC_MMAP_THRESHOLD_=131072
USER 65532:65532
# This option keeps V8's young generation small, and works only on the command line of `node`. `watch` then chooses faster garbage collection.
ENTRYPOINT ["node", "--max-semi-space-size=4", "/app/bin/flannel-bigip.js"]
