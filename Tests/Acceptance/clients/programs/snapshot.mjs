// Each process that starts from this program's startup snapshot increments a counter.
import { randomBytes, randomUUID } from 'node:crypto';
import { startupSnapshot } from 'node:v8';

// Whatever these functions cache becomes part of the snapshot.
randomUUID();
randomBytes(8);
startupSnapshot.setDeserializeMainFunction(async () => {
  // A snapshot cannot contain `node:http`, so the package is loaded afterwards.
  const { Rast } = await import('rast-client');
  console.log(String(await new Rast().add('copies')));
});
