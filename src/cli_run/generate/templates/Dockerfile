# Build it in a checkout of raftctl: docker build -t raftctl -f PATH/OF/THIS/Dockerfile .
# Edit a copy under another name, because `raftctl generate compose --force` overwrites this file.
FROM rust:alpine AS build
RUN apk add --no-cache musl-dev ca-certificates
WORKDIR /src
COPY . .
RUN cargo build --release --locked

# A static binary, and a shell for a `program`.
FROM busybox:musl
COPY --from=build /src/target/release/raftctl /usr/local/bin/raftctl
# A witness may be at a public HTTPS address.
COPY --from=build /etc/ssl/certs/ca-certificates.crt /etc/ssl/certs/ca-certificates.crt
RUN mkdir /data && chown 1000:1000 /data
USER 1000:1000
# Clusters and contexts are stored below HOME, so it lies in the volume.
ENV HOME=/data/raftctl-home
VOLUME /data
ENTRYPOINT ["raftctl"]
