// A contender of check-locks that uses the JavaScript package.
import { createInterface } from 'node:readline';
import { Rast } from 'rast-client';

const rast = new Rast();
const lines = createInterface({ input: process.stdin })[Symbol.asyncIterator]();
let isStopped = false;
while (!isStopped) {
  await rast.lock('lock/shared', async lock => {
    console.log(String(lock.fence));
    isStopped = (await lines.next()).done === true;
  }).catch(error => {
    // An outage can keep the package from confirming the lock after the block.
    if (error.code !== 'lock_lost') throw error;
  });
}
