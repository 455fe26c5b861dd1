# Usage: sh enter.sh ROOT DIRECTORY COMMAND...
#
# Runs a command with ROOT as its root directory. The caller has made new namespaces, so the mounts
# end with the command. STAGE_READS and STAGE_WRITES list the machine's directories that it shares,
# between colons. STAGE_HIDES is one that must look empty, even if it is inside those.
set -eu
root=$1 directory=$2 IFS=:
shift 2
for dir in $STAGE_READS; do
	[ ! -d "$dir" ] || { mkdir -p "$root$dir" && mount --rbind -o ro "$dir" "$root$dir"; }
done
for dir in $STAGE_WRITES; do
	mkdir -p "$root$dir"
	mount --rbind "$dir" "$root$dir"
done
[ -z "$STAGE_HIDES" ] || [ ! -d "$root$STAGE_HIDES" ] || mount -t tmpfs none "$root$STAGE_HIDES"
mkdir -p "$root/proc" "$root/tmp" "$root/root"
mount -t proc none "$root/proc"
ip link set lo up
exec unshare --root="$root" --wd="$directory" "$@"
