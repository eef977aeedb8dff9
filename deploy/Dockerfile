# The static binary, which has the public root certificates in it, and nothing else. Build it first: make build.
FROM scratch
COPY bin/fathom /fathom
USER 65532:65532
ENTRYPOINT ["/fathom"]
