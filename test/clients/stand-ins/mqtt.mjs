import { createServer } from 'node:net'
import { Aedes } from 'aedes'
import { ANSWER } from './answer.mjs'

const broker = await Aedes.createBroker()
setInterval(() => broker.publish({ topic: 'answer', payload: ANSWER }, () => {}), 1_000)
createServer(broker.handle).listen(1883)
