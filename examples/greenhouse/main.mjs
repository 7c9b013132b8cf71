// Runs one program of the greenhouse: `node main.mjs sensor-1` runs sensor.mjs on a node with that name.
import { startLyre } from 'lyre'
import { connectHardware } from './hardware.mjs'

const name = process.argv[2]
if (!name) throw new Error('name the program to run, such as sensor-1')
const { default: program } = await import(`./${name.split('-')[0]}.mjs`)
const lyre = await startLyre({ name, state: `state/${name}` })
console.log(`${name} runs`)
await program(lyre, connectHardware(lyre))
