// Runs one program of the greenhouse. The argument `sensor-1` runs sensor.ts on a node with that name.
import { type Lyre, startLyre } from 'lyre'
import { connectHardware, type Hardware } from './hardware.ts'

type Program = (lyre: Lyre, hardware: Hardware) => void | Promise<void>

const programs = new Map<string, () => Promise<{ default: Program }>>([
  ['sensor', () => import('./sensor.ts')],
  ['pump', () => import('./pump.ts')],
  ['controller', () => import('./controller.ts')],
  ['voter', () => import('./voter.ts')],
  ['logger', () => import('./logger.ts')],
])

const name = process.argv[2] ?? ''
const load = programs.get(name.replace(/-.*/, ''))
if (!load) throw new Error('name a program that main.ts lists, such as sensor-1 or pump')
const { default: program } = await load()
const lyre = await startLyre({ name, state: `state/${name}` })
console.log(`${name} runs`)
await program(lyre, connectHardware(lyre))
