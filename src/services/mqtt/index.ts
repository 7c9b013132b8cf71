// The entry `lyre/mqtt`: a bridge between a network and an MQTT broker.

export {}
