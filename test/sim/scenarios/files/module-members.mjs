// Prints the members of each module of Node.js, and of the objects that the simulator has its own
// classes for. It runs on real Node.js and in the simulator.

import { open } from 'node:fs/promises'
import http from 'node:http'
import net from 'node:net'

/** Its own and its inherited members, without those that begin with an underscore. */
function membersOf(object) {
  const names = []
  for (let one = object; one !== null; one = Object.getPrototypeOf(one))
    names.push(...Object.getOwnPropertyNames(one))
  return names.filter((name) => !name.startsWith('_'))
}

const file = await open('written', 'w')
const objects = {
  ...Object.fromEntries(
    process.argv.slice(2).map((name) => [name, process.getBuiltinModule(name)]),
  ),
  'net.Socket': new net.Socket(),
  'net.Server': new net.Server(),
  'http.Server': new http.Server(),
  FileHandle: file,
}
for (const [name, object] of Object.entries(objects))
  for (const member of membersOf(object)) console.log(`${name}.${member}`)
await file.close()
setTimeout(() => {})
