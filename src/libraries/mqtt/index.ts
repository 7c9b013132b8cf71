/**
 * A bridge between a network and an MQTT broker.
 * @module lyre/mqtt
 */

export { bridgeMqtt } from './bridge.ts'
export { forgetMqttNode } from './forget-node.ts'
export type {
  MqttBridge,
  MqttBridgeOptions,
  MqttBridgeState,
  MqttBrokerOptions,
  MqttClient,
  MqttConnect,
} from './types.ts'
