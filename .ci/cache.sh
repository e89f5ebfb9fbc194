# Sourced by the scripts beside it: the cache, and the one copy of the sources that is compiled.
#
# Cargo compiles a crate again if its files are newer than its last build, or lie at another path. Both are true in every
# fresh clone. So the sources are copied to a fixed place, where only files with another content get a new time.

cache=${QUORATE_CI_CACHE:-$HOME/.cache/quorate-ci}
tree=$cache/tree
export CARGO_TARGET_DIR=$cache/target
# Debug information takes time to write and to link. A panic names its line without it.
export CARGO_PROFILE_DEV_DEBUG=false
mkdir -p "$tree"

# Makes the copy equal to a directory, but for the files that git ignores.
copy_sources() {
    rsync --recursive --links --perms --checksum --delete --exclude=/.git --filter=':- .gitignore' "$1/" "$tree/"
}
