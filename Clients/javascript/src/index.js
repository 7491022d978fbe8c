// The exports of the package. types.d.cts documents them.
export { Rast } from './client.js';
export { RastError } from './errors.js';
