import { mongodb } from '../orms/index.ts';
import { findMongodb } from './find-binary.mjs';
import { readyWithinMs, ServerProcess, startServer } from './server-process.ts';

/** A private MongoDB: a replica set of one, because transactions need that. */
export class MongodbServer extends ServerProcess {
  get url() {
    return `mongodb://127.0.0.1:${this.port}/test?directConnection=true`;
  }

  override command() {
    const program = findMongodb();
    if (!program) throw new Error('There is no mongod here: run npm run setup -- --test-servers');
    const address = ['--port', String(this.port), '--bind_ip', '127.0.0.1', '--nounixsocket'];
    return {
      program,
      args: [...address, '--dbpath', this.directory, '--replSet', 'one'],
      ready: /Waiting for connections/,
    };
  }
}

/** Starts a private MongoDB, and returns when it accepts writes. */
export async function startMongodb() {
  const server = await startServer((port) => new MongodbServer(port));
  const { MongoClient } = mongodb();
  const host = `127.0.0.1:${server.port}`;
  const direct = new MongoClient(server.url);
  await direct.db('admin').command({ replSetInitiate: { _id: 'one', members: [{ _id: 0, host }] } });
  // Without `directConnection`, a client waits for a primary.
  const ofSet = await MongoClient.connect(`mongodb://${host}/?replicaSet=one`, {
    serverSelectionTimeoutMS: readyWithinMs,
  });
  await Promise.all([direct.close(), ofSet.close()]);
  return server;
}
