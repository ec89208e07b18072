#!/usr/bin/env bash
# Builds a Debian package from a binary for this machine, and prints its path.
# Usage: packaging/debian/build.sh BINARY OUTPUT_DIRECTORY [REVISION]
set -euo pipefail
umask 022

if [ "$#" -lt 2 ]; then
    echo "usage: $0 BINARY OUTPUT_DIRECTORY [REVISION]" >&2
    exit 2
fi
binary=$(realpath "$1")
mkdir -p "$2"
output=$(realpath "$2")
cd "$(dirname "$0")/../.."

# A tilde sorts a pre-release before its release.
version=$("$binary" --version | awk 'NR == 1 { sub(/-/, "~", $2); print $2 }')-${3:-1}
architecture=$(dpkg --print-architecture)
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
root=$work/root

install -D -m 755 "$binary" "$root/usr/bin/sojourn"
install -D -m 644 packaging/systemd/sojourn.service "$root/usr/lib/systemd/system/sojourn.service"
install -D -m 644 packaging/systemd/sojourn.sysusers "$root/usr/lib/sysusers.d/sojourn.conf"
install -D -m 640 packaging/debian/sojourn.toml "$root/etc/sojourn/sojourn.toml"
install -D -m 644 LICENSE "$root/usr/share/doc/sojourn/copyright"
find docs -name '*.md' | while read -r page; do
    install -D -m 644 "$page" "$root/usr/share/doc/sojourn/${page#docs/}"
done
# sojourn.toml names this path. Editing that file would make dpkg ask about it during an upgrade.
ln -s reference/configuration.md "$root/usr/share/doc/sojourn/configuration.md"
install -D -m 644 packaging/prometheus/rules.yml "$root/usr/share/sojourn/prometheus-rules.yml"
for target in bash:bash-completion/completions/sojourn zsh:zsh/vendor-completions/_sojourn \
    fish:fish/vendor_completions.d/sojourn.fish; do
    file=$root/usr/share/${target#*:}
    mkdir -p "$(dirname "$file")"
    "$binary" completions "${target%%:*}" >"$file"
done

install -D -m 755 -t "$root/DEBIAN" packaging/debian/{postinst,prerm,postrm}
# dpkg-shlibdeps insists on a source package's control file.
install -D /dev/null "$work/debian/control"
libraries=$(cd "$work" && dpkg-shlibdeps -O "$root/usr/bin/sojourn")

echo /etc/sojourn/sojourn.toml >"$root/DEBIAN/conffiles"
(cd "$root" && find usr -type f -exec md5sum {} + | sort -k 2 >DEBIAN/md5sums)
cat >"$root/DEBIAN/control" <<END
Package: sojourn
Version: $version
Architecture: $architecture
Maintainer: ${DEBFULLNAME:-Sojourn maintainers} <${DEBEMAIL:-root@localhost}>
Installed-Size: $(du -sk --exclude=DEBIAN "$root" | cut -f 1)
Depends: ${libraries#shlibs:Depends=}, ca-certificates, tzdata, systemd | systemd-standalone-sysusers
Section: net
Priority: optional
Description: customer journey orchestration
 Sojourn runs customer journeys, which are state machines driven by business
 events, on a replicated cluster. This package contains the server, its web
 console and the command-line client.
END

package=$output/sojourn_${version}_$architecture.deb
dpkg-deb --root-owner-group --build "$root" "$package" >&2
echo "$package"
