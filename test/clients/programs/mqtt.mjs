import mqtt from 'mqtt'

mqtt
  .connect('mqtt://server', { keepalive: 10 })
  .on('message', (_, answer) => console.log(String(answer)))
  .on('error', console.error)
  .subscribe('answer')
