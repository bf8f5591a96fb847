/* eslint-env node */
// The conformance consumer for kafkajs; see conformance.py.
const { Kafka, logLevel } = require("kafkajs");

async function main(bootstrap, topic, groupId) {
  const consumer = new Kafka({ brokers: bootstrap.split(","), logLevel: logLevel.ERROR }).consumer({ groupId });
  process.on("SIGTERM", () => consumer.disconnect());
  await consumer.connect();
  await consumer.subscribe({ topic, fromBeginning: true });
  await consumer.run({ eachMessage: async ({ message }) => console.log(message.value.toString()) });
}

main(...process.argv.slice(2));
