#!/bin/sh
# npm's script "prepare": builds dist/ when npm makes a package of these sources, for `npm pack` or for an installation
# from a git URL. No dependency may be installed yet.
set -eu

# npm sets this only for a package that it packs or links. So `npm ci` builds nothing: a clone runs the sources.
[ -n "${npm_package_resolved-}" ] || exit 0

# For a git URL, npm first runs `npm install` in a clone in its cache, and then runs this script again to pack it.
# With -g that first installation is global too.
if [ "${npm_config_local_prefix-}" = "$(pwd -P)" ]; then
	case "$(pwd -P)" in "$(readlink -f "${npm_config_cache:-/nowhere}")"/*)
		[ "${npm_config_install_links-}" != true ] || exit 0
		echo "npm cannot install Muster globally from a git URL in this way: it links a clone that it then deletes." >&2
		echo "Repeat the command with --install-links: npm install -g --install-links URL" >&2
		exit 1
		;;
	esac
fi

# These were meant for the command that has called this script. With the first, `npm ci` would build too.
unset npm_package_resolved npm_config_global npm_config_location npm_config_dry_run npm_config_json npm_config_allow_scripts
# Standard output belongs to `npm pack`, whose callers read the name of the file from it.
[ -e node_modules/.bin/esbuild ] || npm ci --include=dev >&2
npm run build >&2
