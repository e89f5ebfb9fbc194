# The types and descriptors of the API, from the same files as the server's. The result is not committed.
version: v2
clean: true
inputs:
  - directory: ../system/wire/proto
plugins:
  - local: protoc-gen-es
    out: src/gen
    opt: target=ts
