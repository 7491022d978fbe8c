// Follows a key and waits for a lock, with a timeout that an outage soon exceeds. standby.py does the same.
import { Rast } from 'rast-client';

const rast = new Rast({ timeoutMs: 200 });

rast.lock('lock/standby', async () => console.log('lock'));
for await (const values of rast.follow('standby/', 200, () => console.log('stale'))) {
  console.log(`value ${values.get('standby/a')}`);
}
