// The bootstrap script that is piped to a machine's shell over ssh. It finds Node.js, becomes root,
// and runs the copy of Lyre that is sent after the script.

import { readFileSync } from 'node:fs'
import { gzipSync } from 'node:zlib'
import { currentOf } from '../../project/machine-paths.ts'
import { shellWord } from '../common/typed-commands.ts'
import { ownFiles } from '../installer/lyre-package-files.ts'
import { PREFIX } from '../installer/remote-calls.ts'

/** sudo writes this line to standard error each time that it waits for a password. */
export const PASSWORD_PROMPT = `${PREFIX}password`

const NO_NODE =
  'found no Node.js 20.19 or newer. On Debian 13, run there: sudo apt-get update && sudo apt-get install --no-install-recommends nodejs. On Debian 12, use the packages of NodeSource or the official build'
const NO_SUDO = 'the user is not root, and there is no sudo: install sudo, or connect as root@HOST'
/**
 * Where to find Node.js: first the system copy, which gets security updates. nvm is listed, as
 * non-interactive shells do not load it.
 */
const PLACES = [
  '/usr/local/bin/node',
  '/usr/bin/node',
  '/usr/bin/nodejs',
  '"$(command -v node)"',
  '/usr/local/*/bin/node',
  '/usr/local/lib/nodejs/*/bin/node',
  '/opt/*/bin/node',
  '"$NVM_DIR"/versions/node/*/bin/node',
  '"$HOME"/.nvm/versions/node/*/bin/node',
  '"$HOME"/.config/nvm/versions/node/*/bin/node',
  '"$HOME"/.local/share/fnm/node-versions/*/installation/bin/node',
  '"$HOME"/.volta/tools/image/node/*/bin/node',
  '"$HOME"/.local/bin/node',
  '"$HOME"/*/bin/node',
  `${currentOf('*')}/node`,
]
/** A Node.js script that prints the real path of Node.js, or fails if its version is too old. */
const PROBE =
  'var v = process.versions.node.split("."); if (v[0] * 1000 + +v[1] < 20019) process.exit(1); console.log(process.execPath)'
/**
 * A Node.js script that unpacks Lyre into a temporary folder and runs it. Arguments: the size of
 * the pack, and the application's name.
 */
const UNPACK = `
  const [, size, app] = process.argv, chunks = []; let left = +size;
  process.stdin.on("data", function take(chunk) {
    chunks.push(chunk); if ((left -= chunk.length) > 0) return;
    process.stdin.off("data", take).pause();
    const top = fs.mkdtempSync(os.tmpdir() + "/lyre-install-"), main = top + "/dist/src/cli/main.js";
    process.on("exit", () => fs.rmSync(top, { recursive: true }));
    for (const [name, text] of JSON.parse(zlib.gunzipSync(Buffer.concat(chunks)))) {
      fs.mkdirSync(path.dirname(top + "/" + name), { recursive: true }); fs.writeFileSync(top + "/" + name, text);
    }
    process.argv = [process.execPath, main, "installer", app]; require(main);
  });
  console.log("${PREFIX}{}");`.replaceAll(/\n */g, ' ')

/** Packs the files of Lyre into one gzipped JSON array. All of them are text files. */
export function packLyre(folder: string): Uint8Array {
  const files = Array.from(ownFiles(folder), ([name, path]) => [name, readFileSync(path, 'utf8')])
  return gzipSync(JSON.stringify(files))
}

/**
 * Builds the bootstrap script. It is wrapped in braces, so that the shell reads all of it before
 * running any. Send nothing else until the first reply, because the shell would consume that too.
 */
export function bootstrapOf(app: string, pack: Uint8Array): string {
  const fail = (error: string): string =>
    `{ echo ${shellWord(PREFIX + JSON.stringify({ error }))}; exit 1; }`
  return `{
for place in ${PLACES.join(' ')}; do
  [ -x "$place" ] && node=$("$place" -e ${shellWord(PROBE)} </dev/null 2>/dev/null) && break
  node=
done
[ -n "$node" ] || ${fail(NO_NODE)}
set -- "$node" -e ${shellWord(UNPACK)} ${pack.length} ${shellWord(app)}
[ "$(id -u)" = 0 ] && exec "$@"
command -v sudo >/dev/null || ${fail(NO_SUDO)}
exec sudo -S -p '${PASSWORD_PROMPT}\n' "$@"
}
`
}
