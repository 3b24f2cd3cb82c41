# A node in a container. Build it in the root of the repository: docker build -f deploy/Dockerfile -t quorate .
FROM node:24-slim AS build
WORKDIR /build
COPY . .
RUN npm ci && mkdir /package && npm pack --ignore-scripts --pack-destination /package

FROM node:24-slim
COPY --from=build /package /package
RUN npm install --global --omit=dev /package/*.tgz && rm -r /package \
  && mkdir /data && chown node:node /data
USER node
# Commands such as backup and restore write to /tmp, which this keeps writable under --read-only.
VOLUME /data /tmp
# The address [::] takes IPv6 and IPv4, or only IPv4 on a host without IPv6.
ENV QUORATE_DATA=/data QUORATE_METRICS=[::]:9464
# With one arena, glibc reuses freed memory across threads, which lowers the peak of a node.
ENV MALLOC_ARENA_MAX=1
EXPOSE 9464
# It is process 1 itself, so that it gets the signal to stop.
ENTRYPOINT ["quorate"]
CMD ["node"]
